using Federation.Core.Homes;
using Protocol.Contracts.Control;

namespace Federation.Control.Groups;

/// <summary>
/// `fed group delete`: deletes a group in all regions. Regions copy commits but not deletions, so a commit that is still on its way would bring the group back. Therefore the
/// ledger first notes the time of the deletion, and regions copy no commit from before it.
/// </summary>
internal static class GroupDeletions
{
    /// <summary>Throws <see cref="RefusedException"/> or <see cref="IOException"/> if no region has deleted the group.</summary>
    public static async Task<GroupDeletion> RunAsync(GroupRegions regions, string tenant, string name, bool skipUnreachable, CancellationToken cancel)
    {
        var group = await regions.FindGroupAsync(tenant, name, cancel).ConfigureAwait(false);
        group.CheckExists();
        group.CheckEmpty(skipUnreachable);
        regions.CheckNotMoving(group, []);
        var delete = new GroupCall.Delete(group.ClusterName, await regions.ExecuteAsync(new FederationCommand.DeleteGroup(tenant, name), cancel).ConfigureAwait(false));

        // A region that did not have the group may have imported a commit since.
        var answers = await Task.WhenAll(group.Reached.Select(region => regions.CallAsync(region, delete, cancel))).ConfigureAwait(false);
        string[] deleted = [.. group.Reached.Where((region, at) => answers[at].Refusal is null && group.Places.Any(place => place.Region == region.Name)).Select(static region => region.Name)];
        var refusals = answers.Select(static answer => answer.Refusal).OfType<Refusal>().ToList();
        if (deleted.Length == 0 && refusals is [var first, ..])
        {
            throw new RefusedException(first);
        }

        string[] troubles = [.. group.Troubles, .. refusals.Select(static refusal => refusal.Message)];
        var notes = regions.BundleNotes(group);
        return new(deleted, troubles.Length > 0 ? [.. notes, "The other regions keep the group. Run the command again when they can delete it."] : notes, troubles);
    }
}
