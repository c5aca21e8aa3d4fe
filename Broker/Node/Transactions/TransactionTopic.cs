using System.Globalization;
using Broker.Core.Metadata;
using Broker.Node.Metadata;

namespace Broker.Node.Transactions;

/// <summary>The form of __transaction_state.</summary>
internal static class TransactionTopic
{
    /// <summary>
    /// The topic to create. It has transaction.state.log.replication.factor replicas, but at most as many as the expected number of brokers. With fewer replicas, it has the
    /// cluster's min.insync.replicas instead of transaction.state.log.min.isr.
    /// </summary>
    public static NewTopic Wanted(MetadataStore store)
    {
        var settings = store.Settings;
        var wanted = settings.Int("transaction.state.log.replication.factor");
        var replicas = Math.Min(wanted, Math.Max(store.ExpectedBrokers, store.Image.Brokers.Count));
        var topic = new NewTopic(TopicNames.TransactionState, settings.Int("transaction.state.log.num.partitions"), (short)replicas, [], [
            new("cleanup.policy", "compact"),
            new("compression.type", "uncompressed"),
            new("unclean.leader.election.enable", "false"),
            new("segment.bytes", Text("transaction.state.log.segment.bytes")),
        ]);
        return replicas < wanted ? topic : topic with { Configs = [.. topic.Configs, new("min.insync.replicas", Text("transaction.state.log.min.isr"))] };

        string Text(string name) => settings.Int(name).ToString(CultureInfo.InvariantCulture);
    }
}
