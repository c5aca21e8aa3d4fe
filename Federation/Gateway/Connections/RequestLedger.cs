using Federation.Core.Homes;
using Protocol.Wire;

namespace Federation.Gateway.Connections;

/// <summary>Changes the control ledger for a request.</summary>
internal static class RequestLedger
{
    /// <summary>Changes the control ledger, for all regions. Returns an error that clients know.</summary>
    /// <param name="onReply">Gets the ledger's reply, if there is one.</param>
    public static async ValueTask<(ErrorCode Error, string? Reason)> ExecuteAsync(this GatewayRequest r, FederationCommand command, Action<FederationReply>? onReply = null)
    {
        if (r.Connection.Execute is not { } execute)
        {
            return (ErrorCode.SecurityDisabled, "This gateway cannot change the control ledger.");
        }

        try
        {
            var reply = await execute(command).ConfigureAwait(false);
            onReply?.Invoke(reply);
            return Outcome(reply);
        }
        catch (IOException e)
        {
            // Clients retry after this error.
            return (ErrorCode.RequestTimedOut, $"The control ledger cannot be reached: {e.Message}");
        }
    }

    /// <summary>
    /// Waits until this gateway has all earlier changes of the control ledger, also those made through other gateways. A command without effect does that. Returns an error
    /// if the ledger is unreachable.
    /// </summary>
    public static async ValueTask<(ErrorCode Error, string? Reason)> CatchUpAsync(this GatewayRequest r) =>
        await r.ExecuteAsync(new FederationCommand.ChangeAcls(r.Tenant.Names.Tenant.Name, [], [])).ConfigureAwait(false) is (ErrorCode.RequestTimedOut, _) unreachable
            ? unreachable
            : (ErrorCode.None, null);

    /// <summary>The result that <see cref="ExecuteAsync"/> would have now. Changes nothing.</summary>
    public static (ErrorCode Error, string? Reason) Preview(this GatewayRequest r, FederationCommand command) => r.Connection.Image is { } image
        ? Outcome(FederationLedger.Preview(image, command, r.Connection.Clock.Now))
        : (ErrorCode.SecurityDisabled, "This gateway cannot change the control ledger.");

    private static (ErrorCode Error, string? Reason) Outcome(FederationReply reply) => reply.Error switch
    {
        FederationError.None => (ErrorCode.None, null),
        FederationError.NotFound => (ErrorCode.ResourceNotFound, reply.Message),
        FederationError.Conflict => (ErrorCode.DuplicateResource, reply.Message),
        _ => (ErrorCode.InvalidRequest, reply.Message),
    };
}
