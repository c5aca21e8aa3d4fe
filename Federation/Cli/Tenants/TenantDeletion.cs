using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>
/// Asks an operator twice before a tenant is deleted: before its writes are refused, and again when the operator has seen who uses it. If the operator then keeps the
/// tenant, its writes are accepted again.
/// </summary>
/// <param name="tenant">The tenant with its last uses.</param>
/// <param name="input">The operator's answers.</param>
/// <param name="output">For questions and messages.</param>
internal sealed class TenantDeletion(ControlClient client, TenantResource tenant, TextReader input, TextWriter output)
{
    /// <summary>Whether the operator has confirmed both times.</summary>
    public async Task<bool> ConfirmAsync(CancellationToken cancel)
    {
        await ShowContentsAsync(cancel).ConfigureAwait(false);
        if (!IsConfirmed("yes", "refuse its writes in all regions and to see who uses it. Nothing is deleted yet"))
        {
            return false;
        }

        await RefuseWritesAsync(cancel).ConfigureAwait(false);
        await ShowUseAsync(cancel).ConfigureAwait(false);
        if (IsConfirmed(tenant.Name, "delete it"))
        {
            return true;
        }

        await AcceptWritesAsync(cancel).ConfigureAwait(false);
        return false;
    }

    private async Task ShowContentsAsync(CancellationToken cancel)
    {
        var (topics, _) = await client.SendAsync(TopicCalls.List(tenant.Name), cancel).ConfigureAwait(false);
        output.WriteLine(topics.Topics.Length == 0
            ? $"Tenant {tenant.Name} has no federated topics."
            : $"These topics of tenant {tenant.Name} are deleted with all their records: {string.Join(", ", topics.Topics.Select(static t => t.Name))}.");
        if (tenant.ImportedFrom is { } cluster)
        {
            output.WriteLine($"Nothing is deleted on cluster {cluster}, from which the tenant was imported: it is only released. "
                + "Topics are deleted on all other clusters, except those of --mirror-cluster.");
        }

        output.WriteLine(tenant.Credentials.Length == 0
            ? "The tenant has no credentials."
            : $"Clients that sign in as {string.Join(", ", tenant.Credentials.Select(static c => c.Username))} are disconnected.");
    }

    private async Task RefuseWritesAsync(CancellationToken cancel)
    {
        if (tenant.State == "suspended")
        {
            output.WriteLine($"Tenant {tenant.Name} is suspended: its clients can neither read nor write.");
            return;
        }

        output.WriteLine($"Refusing writes. Clients can still read. If this command is interrupted, `fed tenant resume {tenant.Name}` accepts writes again.");
        try
        {
            await client.SendAsync(TenantCalls.RefuseWrites(tenant.Name), cancel).ConfigureAwait(false);
        }
        catch (CliException e) when (e.ExitCode is ExitCode.NotFound or ExitCode.Unreachable)
        {
            // The deletion that follows does not depend on this step.
            output.WriteLine($"Writes cannot be refused now, so clients can write until the tenant is deleted: {e.Message}");
        }
    }

    private async Task ShowUseAsync(CancellationToken cancel)
    {
        var (groups, _) = await client.SendAsync(GroupCalls.List(tenant.Name), cancel).ConfigureAwait(false);
        var clients = await client.TryGetAsync(TenantCalls.Clients(tenant.Name), cancel).ConfigureAwait(false);
        TenantUse.Describe(groups, clients).ForEach(output.WriteLine);
        if (tenant.Uses is { } uses)
        {
            TenantUse.Describe(uses, DateOnly.FromDateTime(DateTime.UtcNow).AddDays(-TenantUse.RecentDays)).ForEach(output.WriteLine);
        }
    }

    private async Task AcceptWritesAsync(CancellationToken cancel)
    {
        // Another operator may have suspended or deleted the tenant in the meantime.
        var now = await client.TryGetAsync(TenantCalls.Describe(tenant.Name), cancel).ConfigureAwait(false);
        if (now?.State == "read-only")
        {
            await client.SendAsync(TenantCalls.Resume(tenant.Name), cancel).ConfigureAwait(false);
            output.WriteLine($"Writes of tenant {tenant.Name} are accepted again.");
        }
    }

    private bool IsConfirmed(string word, string what)
    {
        output.Write($"Type {word} to {what}: ");
        return TopicCommands.IsConfirmed(word, input.ReadLine(), output);
    }
}
