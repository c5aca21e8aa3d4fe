using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.Control;

/// <summary>Commands for a control ledger with the topics of the tenant demo.</summary>
internal static class DemoLedger
{
    public static readonly Now Today = new(new Instant(0), 1_700_000_000_000);

    public static FederationLedger TwoRegions()
    {
        var ledger = new FederationLedger();
        Do(ledger, Join("eu"));
        Do(ledger, Join("us"));
        return ledger;
    }

    public static FederationReply Do(FederationLedger ledger, FederationCommand command)
    {
        var decision = ledger.Decide(command, Today);
        foreach (var record in decision.Records)
        {
            ledger.Apply(record);
        }

        return decision.Reply;
    }

    public static FederationCommand.CreateTopic Create(string name, string home, params string[] mirrors) =>
        new("demo", name, 3, home, mirrors, new Dictionary<string, string> { ["retention.ms"] = "-1" });

    public static FederationCommand.JoinRegion Join(string region) => new(new RegionId(region));
}
