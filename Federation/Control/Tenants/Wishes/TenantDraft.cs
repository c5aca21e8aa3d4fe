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

    /// <summary>See <see cref="PlannedTenant.Commands"/>.</summary>
    public List<FederationCommand> Commands { get; } = [];

    /// <summary>Notes that a part of the file is not possible.</summary>
    public void Problem(string path, string why) => Problems.Add(new(index, path, why));

    /// <summary>Notes a difference.</summary>
    public void Note(string action, string what, string? old = null, string? now = null) => Changes.Add(new(tenant, action, what, old, now));

    /// <summary>Notes a value that is added, changed or removed.</summary>
    public void NoteValue(string what, string? old, string? now) => Note(old is null ? Add : now is null ? Remove : Change, what, old, now);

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
