using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Machines;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants.Wishes;

/// <summary>The plan for one tenant while it is being made: the differences and problems so far, and the ledger's image after the planned commands.</summary>
/// <param name="index">The tenant's position in the request.</param>
internal sealed class TenantDraft(int index, string tenant, FederationImage image, Now now)
{
    public const string Add = "add";
    public const string Change = "change";
    public const string Remove = "remove";

    public string Tenant => tenant;

    public FederationImage Image { get; private set; } = image;

    public List<ApplyChange> Changes { get; } = [];

    public List<ApplyProblem> Problems { get; } = [];

    /// <summary>Differences that `fed apply` leaves as they are.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>See <see cref="PlannedTenant.Commands"/>.</summary>
    public List<FederationCommand> Commands { get; } = [];

    /// <summary>Notes that a part of the file is not possible.</summary>
    public void Problem(string path, string why) => Problems.Add(new(index, path, why));

    /// <summary>Notes a difference.</summary>
    public void Note(string action, string what, string? old = null, string? now = null) => Changes.Add(new(tenant, action, what, old, now));

    /// <summary>Notes a value that is added, changed or removed.</summary>
    public void NoteValue(string what, string? old, string? now) => Note(old is null ? Add : now is null ? Remove : Change, what, old, now);

    /// <summary>
    /// Whether a file's home is a mirror at present, as after a failover. Such a topic also keeps mirrors that the file lacks, because they
    /// may replace the lost region. A home in which the topic does not exist is a problem.
    /// </summary>
    /// <param name="topic">For a bundle, its commit log.</param>
    public bool IsAway(string path, FederatedTopic topic, string? home)
    {
        if (home is null || home == topic.Home.Name)
        {
            return false;
        }

        var (kind, name) = Image.BundleOf(topic) is { } bundle ? ("bundle", bundle.Name) : ("topic", topic.Name);
        if (!topic.IsIn(new(home)))
        {
            Problem($"{path}/home", $"the home of {kind} {name} is {topic.Home}, and it has no mirror in {home}. Write {topic.Home}");
            return false;
        }

        var command = topic.UsualHome().Name == home ? $"failback --region {home}" : $"{kind} move {name} --tenant {tenant} --to {home}";
        Warnings.Add($"{kind} {name} of {tenant} is away from {home}: its home is {topic.Home}. `fed {command}` moves it");
        return true;
    }

    /// <summary>Applies a command to <see cref="Image"/>. If the ledger would refuse it, notes the problem and returns false.</summary>
    public bool Try(string path, FederationCommand command)
    {
        var (reply, after) = FederationLedger.Simulate(Image, command, now);
        if (reply.Error != FederationError.None)
        {
            Problem(path, reply.Message ?? $"{reply.Error}");
            return false;
        }

        Image = after;
        return true;
    }
}
