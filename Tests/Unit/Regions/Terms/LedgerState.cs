using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Federation.Core.Terms;
using Kernel.Ids;

namespace Tests.Unit.Terms;

/// <summary>
/// A state of the production ledger with one topic. Equal commands lead to the same object, so a search decides each once.
/// </summary>
internal sealed class LedgerState(FederationImage image)
{
    public const string Name = "demo.orders";

    private readonly Dictionary<string, LedgerState> _next = [];
    private readonly Dictionary<RegionId, TenantEpochs> _epochs = [];

    public FederatedTopic Topic { get; } = image.Topics[Name];

    public TenantEpochs EpochsIn(RegionId region) =>
        _epochs.TryGetValue(region, out var known) ? known : _epochs[region] = new(image, "demo", region, isUpgraded: true);

    /// <summary>What a gateway with this state does with leader epochs.</summary>
    public EpochTranslation GatewayIn(RegionId region) =>
        new(Arrival.None with { EpochShift = (int)ClientRouting.Of(image, "demo").ShiftOf(region.Name) }, EpochsIn(region));

    /// <param name="key">Equal for equal commands in this state.</param>
    public LedgerState After(string key, params Func<FederatedTopic, FederationCommand>[] commands) =>
        _next.TryGetValue(key, out var known) ? known : _next[key] = new(commands.Aggregate(image, static (before, command) =>
        {
            var (reply, after) = FederationLedger.Simulate(before, command(before.Topics[Name]), default);
            Assert.Null(reply.Message);
            return after;
        }));

    /// <param name="lowest">The leader epoch of the new region's cluster.</param>
    public LedgerState AfterSwitch(RegionId from, RegionId to, int lowest)
    {
        var shift = EpochShifts.Needed(image, "demo", (from.Name, to.Name), new Dictionary<string, int> { [Name] = lowest });
        var number = ClientRouting.Of(image, "demo").Number;
        return After(
            $"switch {shift}",
            _ => new FederationCommand.ChangeClients("demo", number, new(ClientRoutes.None, 0, [])),
            _ => new FederationCommand.EndClientChange("demo", number + 1, null, [shift], null));
    }
}
