using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.Cuts;

/// <summary>Tells operators before a failover that its new home may find no <see cref="ConsistentCut"/>. Pure.</summary>
internal static class CutForecast
{
    /// <summary>The failover waits for the forecast, and a region with mirrors may be down too.</summary>
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(1);

    /// <summary>The procedure that adds a warning for each such bundle; none if the regions do not answer in time.</summary>
    public static IEnumerable<RegionCall> Read(FederationImage image, IEnumerable<FederatedBundle> bundles, List<string> warnings)
    {
        var withCut = bundles.Where(bundle => image.LogOf(bundle).HasCut()).ToList();
        if (withCut.SelectMany(bundle => image.LogOf(bundle).Mirrors).Distinct().ToList() is not [_, ..] regions)
        {
            yield break;
        }

        var read = new RegionCall.ReadReports(regions) { Limit = AnswerLimit, MayFail = true };
        yield return read;
        warnings.AddRange(read.Failure is null ? withCut.Select(bundle => WhyUncertain(image, bundle, read.Result)).OfType<string>() : []);
    }

    /// <summary>Null if a mirror has caught up. The new home copies from all mirrors, so it need not be that one.</summary>
    public static string? WhyUncertain(FederationImage image, FederatedBundle bundle, MirrorReports reports)
    {
        var (log, members) = (image.LogOf(bundle), image.MembersOf(bundle));
        bool IsFilling(RegionId region) => members.SelectMany(topic => reports.Of(topic, region)).Any(static mirror => mirror.IsFilling);
        return log.Mirrors.RemoveAll(region => !reports.IsUsable(log, region)) is [_, ..] usable && usable.All(IsFilling)
            ? $"no mirror of bundle {bundle.Tenant}.{bundle.Name} is known to have caught up. After a failover to a mirror that is new "
                + "or has lost its disk, the bundle may have parts of transactions, and its groups may skip input"
            : null;
    }
}
