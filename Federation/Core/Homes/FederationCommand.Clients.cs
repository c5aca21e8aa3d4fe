using Federation.Core.Clients;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about the regions of a tenant's clients. <see cref="ClientRules"/> decides all of them.</summary>
    /// <param name="Number">The <see cref="ClientRouting.Number"/> that the sender has seen.</param>
    public abstract record OfClients(string Tenant, long Number) : OfTenant(Tenant);

    /// <summary>Begins a change of the routes. Unless it is only announced, gateways then ask the members of groups to leave.</summary>
    public sealed record ChangeClients(string Tenant, long Number, ClientChange Change) : OfClients(Tenant, Number);

    /// <summary>Ends the announcement of the running change, so that its clients leave.</summary>
    public sealed record BeginHandOver(string Tenant, long Number) : OfClients(Tenant, Number);

    /// <summary>Gives a new tenant or principal its <see cref="DefaultStandby"/>. It has no clients to hand over yet.</summary>
    public sealed record SetDefaultStandby(string Tenant, string Region, string Standby) : OfClients(Tenant, Number: 0)
    {
        /// <summary>Null for all principals.</summary>
        public string? Principal { get; init; }
    }

    /// <summary>Makes the routes of the running change apply, or gives it up because of a failure.</summary>
    /// <param name="Removed">See <see cref="ClientRouting.Removed"/>.</param>
    public sealed record EndClientChange(
        string Tenant, long Number, string? Failure, IReadOnlyList<RegionShift> Shifts, IReadOnlyList<string>? Removed)
        : OfClients(Tenant, Number);

    /// <summary>Notes which principals a region had before a failover has sent others there.</summary>
    public sealed record NoteClientOrigins(string Tenant, long Number, IReadOnlyList<ClientOrigin> Origins) : OfClients(Tenant, Number);

    /// <summary>The clients have had enough time to follow the last change.</summary>
    public sealed record SettleClients(string Tenant, long Number) : OfClients(Tenant, Number);
}
