using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// A home refuses writes while it gets back the records of a lost disk. If that takes long and the topic has automatic failover, this
/// procedure makes the mirror the home, and the region refills as a mirror. The failover has no evidence about the old home, so the new one
/// also gathers what only the old one has. Create one for each <see cref="Gathering"/>.
/// </summary>
internal sealed class RestoreHandOver(RegionMachine machine, FederatedTopic topic)
{
    /// <summary>A shorter copy ends about as soon as a failover would, and the topic keeps its home.</summary>
    public static readonly TimeSpan CopyTimeout = TimeSpan.FromSeconds(3);

    private Instant? _copyingSince;

    /// <summary>The region that has handed a topic over, while its successor has not started; otherwise null. It lacks records.</summary>
    public static RegionId? UnfilledRegion(FederatedTopic topic) =>
        topic.IsPromoting && topic.EarlierLosses.Any(facts => LossRules.IsOfInterruptedRestore(topic, facts)) ? topic.Move!.From : null;

    /// <summary>Run it before each append.</summary>
    /// <param name="mirror">The region that has the most records.</param>
    public IEnumerable<RegionCall> Run(RegionId mirror)
    {
        var image = machine.Image;
        if (!topic.Move!.IsRestore || !IsLate())
        {
            yield break;
        }

        var leading = image.BundleOf(topic) is { } bundle ? image.LogOf(bundle) : image.Topics.GetValueOrDefault(topic.ClusterName);
        if (leading is { Move.IsRestore: true, IsStartUnknown: true } && image.FailsOverByItself(leading))
        {
            // The ledger refuses it, for example, if the lease was renewed meanwhile. Then the copy continues until the next attempt.
            _copyingSince = machine.Now;
            var failover = new FederationCommand.FailOverTopic(topic.Tenant.Name, leading.Name, topic.Home.Name, mirror.Name)
            {
                SeenTopicId = leading.HomeId,
                Lease = image.Leases.GetValueOrDefault(image.PlacementOf(topic.Home, topic.Tenant.Name)),
            };
            yield return new Execute(failover) { MayFail = true };
        }
    }

    private bool IsLate() => machine.Now - (_copyingSince ??= machine.Now) >= CopyTimeout;
}
