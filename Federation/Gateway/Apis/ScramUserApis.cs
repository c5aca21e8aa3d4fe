using System.Security.Cryptography;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Altered = Protocol.Wire.Messages.AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult;
using Described = Protocol.Wire.Messages.DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult;

namespace Federation.Gateway.Apis;

/// <summary>Kafka's numbers for SCRAM mechanisms.</summary>
internal static class ScramMechanismIds
{
    public const sbyte Sha256 = 1;
    public const sbyte Sha512 = 2;

    public static bool IsKnown(sbyte mechanism) => mechanism is Sha256 or Sha512;
}

/// <summary>DescribeUserScramCredentials: shows the mechanisms of the tenant's credentials.</summary>
internal sealed class DescribeUserScramCredentialsApi : GatewayApi<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>
{
    protected override DescribeUserScramCredentialsResponse Refused(GatewayRequest r, DescribeUserScramCredentialsRequest request, ErrorCode error, string? reason) =>
        new() { ErrorCode = (short)error, ErrorMessage = reason };

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, DescribeUserScramCredentialsRequest request)
    {
        var credentials = r.Connection.Account?.Credentials;
        var names = request.Users is { Count: > 0 } users ? users.Select(static user => user.Name) : credentials?.Keys ?? [];
        return new(r.Write(new DescribeUserScramCredentialsResponse
        {
            ErrorMessage = null,
            Results = [.. names.CountBy(static name => name).Select(
                user => user.Value > 1 ? Duplicate(user.Key) : Describe(user.Key, credentials?.GetValueOrDefault(user.Key)))],
        }));
    }

    private static Described Duplicate(string name) =>
        new() { User = name, ErrorCode = (short)ErrorCode.DuplicateResource, ErrorMessage = "The request names this user more than once." };

    private static Described Describe(string name, Credential? credential)
    {
        var result = new Described { User = name, ErrorMessage = null };
        Add(ScramMechanismIds.Sha256, credential?.Secrets.Sha256);
        Add(ScramMechanismIds.Sha512, credential?.Secrets.Sha512);
        if (result.CredentialInfos.Count == 0)
        {
            result.ErrorCode = (short)ErrorCode.ResourceNotFound;
            result.ErrorMessage = $"Attempt to describe a user credential that does not exist: {name}";
        }

        return result;

        void Add(sbyte mechanism, ScramKeys? keys)
        {
            if (keys is not null)
            {
                result.CredentialInfos.Add(new() { Mechanism = mechanism, Iterations = keys.Iterations });
            }
        }
    }
}

/// <summary>
/// AlterUserScramCredentials: sets passwords that clients chose, and removes them. The user "app" of tenant "acme" signs in as "acme.app", in all regions.
/// </summary>
internal sealed class AlterUserScramCredentialsApi : GatewayApi<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>
{
    private const int MaxSaltBytes = 256;

    protected override AlterUserScramCredentialsResponse Refused(GatewayRequest r, AlterUserScramCredentialsRequest request, ErrorCode error, string? reason) => new()
    {
        Results = [.. Names(request).Select(name => new Altered { User = name, ErrorCode = (short)error, ErrorMessage = reason })],
    };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, AlterUserScramCredentialsRequest request)
    {
        if (await r.CatchUpAsync().ConfigureAwait(false) is (not ErrorCode.None and var failure, var why))
        {
            return r.Write(Refused(r, request, failure, why));
        }

        var response = new AlterUserScramCredentialsResponse();
        foreach (var name in Names(request))
        {
            var (error, reason) = Problem(request, name);
            if (error == ErrorCode.None)
            {
                (error, reason) = await ChangeAsync(r, request, name).ConfigureAwait(false);
            }

            response.Results.Add(new() { User = name, ErrorCode = (short)error, ErrorMessage = reason });
        }

        return r.Write(response);
    }

    private static IEnumerable<string> Names(AlterUserScramCredentialsRequest request) =>
        request.Deletions.Select(static d => d.Name).Concat(request.Upsertions.Select(static u => u.Name)).Distinct();

    private static (ErrorCode Error, string? Reason) Problem(AlterUserScramCredentialsRequest request, string name)
    {
        var upsertions = request.Upsertions.Where(u => u.Name == name).ToList();
        var mechanisms = request.Deletions.Where(d => d.Name == name).Select(static d => d.Mechanism).Concat(upsertions.Select(static u => u.Mechanism)).ToList();
        return name.Length == 0 ? (ErrorCode.UnacceptableCredential, "Username must not be empty")
            : !mechanisms.TrueForAll(ScramMechanismIds.IsKnown) ? (ErrorCode.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
            : mechanisms.Count > 1 ? (ErrorCode.DuplicateResource, "A user credential cannot be altered twice in the same request")
            : upsertions.Exists(static u => u.Iterations < TenantLimits.ScramIterations) ? (ErrorCode.UnacceptableCredential, "Too few iterations")
            : upsertions.Exists(static u => u.Iterations > TenantLimits.MaxScramIterations) ? (ErrorCode.UnacceptableCredential, "Too many iterations")
            : upsertions.Exists(static u => u.Salt.Length is 0 or > MaxSaltBytes || u.SaltedPassword.Length is 0 or > MaxSaltBytes)
                ? (ErrorCode.UnacceptableCredential, "Salt and salted password must be given")
            : (ErrorCode.None, null);
    }

    private static async ValueTask<(ErrorCode Error, string? Reason)> ChangeAsync(GatewayRequest r, AlterUserScramCredentialsRequest request, string name)
    {
        var change = new ScramChange(
            KeysOf(ScramMechanismIds.Sha256, HashAlgorithmName.SHA256), KeysOf(ScramMechanismIds.Sha512, HashAlgorithmName.SHA512),
            Removes(ScramMechanismIds.Sha256), Removes(ScramMechanismIds.Sha512));
        var (tenant, before) = (r.Tenant.Names.Tenant.Name, r.Connection.Account?.Credentials.GetValueOrDefault(name)?.Secrets);
        if (change.ApplyTo(before) is not { } secrets)
        {
            return (ErrorCode.ResourceNotFound, ScramChange.NothingToRemove);
        }

        FederationCommand.OfCredential command = secrets is { Sha256: null, Sha512: null } ? new FederationCommand.RevokeCredential(tenant, name)
            : before is null ? new FederationCommand.CreateCredential(tenant, name, name, secrets)
            : new FederationCommand.RotateCredential(tenant, name, secrets, OverlapMs: 0);
        return await r.ExecuteAsync(command with { Scram = change }).ConfigureAwait(false);

        ScramKeys? KeysOf(sbyte mechanism, HashAlgorithmName hash) => request.Upsertions.Find(u => u.Name == name && u.Mechanism == mechanism) is { } upsertion
            ? ScramKeys.FromSalted(hash, upsertion.SaltedPassword.Span, upsertion.Salt.ToArray(), upsertion.Iterations)
            : null;

        bool Removes(sbyte mechanism) => request.Deletions.Exists(d => d.Name == name && d.Mechanism == mechanism);
    }
}
