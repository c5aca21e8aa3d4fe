using System.Security.Cryptography;
using System.Text;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Authentication;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.SignIn;

/// <summary>
/// One sign-in whose password the tenant's imported cluster checks. The client's tokens are passed on, over a connection that serves
/// nothing else. PLAIN reveals the password, so the ledger then gets its keys. SCRAM reveals nothing that a server could use again.
/// </summary>
internal sealed class ImportedSignIn(GatewayServices services, SigningUser user, string mechanism)
{
    private const short Version = 1;

    private readonly Credential _credential = user.Credential!;
    private readonly string _cluster = user.Imported!.Cluster!;
    private readonly TaskCompletionSource<byte[]> _proof = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<SaslStep?> _challenge = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task<SaslStep?>? _result;

    /// <summary>Takes the client's next token. Returns null if the cluster cannot be asked now.</summary>
    public Task<SaslStep?> NextAsync(byte[] token, CancellationToken closed)
    {
        if (_result is not null)
        {
            _proof.TrySetResult(token);
            return _result;
        }

        _result = RunAsync(token, closed);
        return Task.WhenAny(_challenge.Task, _result).Unwrap();
    }

    private static async Task<(ErrorCode Error, byte[] Token)> SendAsync(FrameClient broker, byte[] token, CancellationToken cancel)
    {
        using var reply = await broker.CallAsync<SaslAuthenticateRequest, SaslAuthenticateResponse>(
            new() { AuthBytes = token }, Version, cancel).ConfigureAwait(false);
        return ((ErrorCode)reply.Message.ErrorCode, reply.Message.AuthBytes.ToArray());
    }

    private async Task<SaslStep?> RunAsync(byte[] first, CancellationToken closed)
    {
        using var late = new CancellationTokenSource(services.Options.SignInTimeout, services.Options.Clock.Provider);
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, closed);
            return await services.PasswordClusters.UseAsync(
                _cluster, _credential.Tenant, broker => ExchangeAsync(broker, first, limit.Token), limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            services.Log.LogInformation(
                "cluster {Cluster} has not checked the password of {User}: {Reason}", _cluster, _credential.UserName, e.Message);
            return null;
        }
    }

    private async Task<SaslStep> ExchangeAsync(FrameClient broker, byte[] first, CancellationToken cancel)
    {
        using var offered = await broker.CallAsync<SaslHandshakeRequest, SaslHandshakeResponse>(
            new() { Mechanism = mechanism }, Version, cancel).ConfigureAwait(false);
        if (offered.Message.ErrorCode != 0)
        {
            return SaslStep.Failed($"Authentication failed: the cluster that checks this password does not offer {mechanism}");
        }

        var (error, token) = await SendAsync(broker, first, cancel).ConfigureAwait(false);
        var isPlain = mechanism == SaslMechanisms.Plain;
        if (error == ErrorCode.None && !isPlain)
        {
            _challenge.SetResult(SaslStep.Continue(token));
            var proof = await _proof.Task.WaitAsync(cancel).ConfigureAwait(false);
            (error, token) = await SendAsync(broker, proof, cancel).ConfigureAwait(false);
        }

        // A SCRAM server may also refuse in its last message.
        if (error != ErrorCode.None || !(isPlain || token.AsSpan().StartsWith("v="u8)))
        {
            return SaslStep.Failed(SignInContext.WrongCredentials);
        }

        var context = services.SignInContext();
        var admitted = context.Admit(_credential, user.IsPrevious, token);
        if (admitted.Identity?.IsRevoked(context) == true)
        {
            return SaslStep.Failed(SignInContext.WrongCredentials);
        }

        if (isPlain && !user.IsPrevious)
        {
            _ = Task.Run(() => StoreAsync(Encoding.UTF8.GetString(first).Split('\0')[^1]), CancellationToken.None);
        }

        return admitted;
    }

    /// <summary>The client does not wait for this. If it fails, the cluster checks the next sign-in too.</summary>
    private async Task StoreAsync(string password)
    {
        if (services.Options.Execute is not { } execute)
        {
            return;
        }

        var keys = ImportedPassword.Of(password, _credential.Secrets, RandomNumberGenerator.GetBytes(ImportedPassword.SaltBytes));
        var import = new FederationCommand.ImportPassword(_credential.Tenant.Name, _credential.Name, keys);
        try
        {
            await execute(import with { CheckedGeneration = _credential.Generation }).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            services.Log.LogInformation("the password of {User} is not stored yet: {Reason}", _credential.UserName, e.Message);
        }
    }
}
