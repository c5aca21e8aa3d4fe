using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Consumers;

/// <summary>The lag above which the alerts for a group fire. Null: no limit.</summary>
public sealed record LagLimits(long? Records, long? Seconds)
{
    public const long DefaultRecords = 1_000_000;
    public const long DefaultSeconds = 10;

    /// <summary>The limits of a group without its own.</summary>
    public static readonly LagLimits Default = new(DefaultRecords, DefaultSeconds);

    /// <summary>Whether a lag is above one of the limits.</summary>
    public bool AreExceededBy(Lag lag) => lag.Records > Records || lag.Seconds > Seconds;
}

/// <summary>What the control ledger has about a group. Times are in milliseconds since the Unix epoch. Immutable.</summary>
/// <param name="Limits">Null: the defaults.</param>
/// <param name="HeldUntilMs">Until then, gateways let no new member join, so that an operator can change an offset.</param>
/// <param name="DeletedMs">When an operator last deleted it. Regions do not copy older commits, which would bring it back.</param>
public sealed record GroupEntry(LagLimits? Limits, long HeldUntilMs, long DeletedMs)
{
    /// <summary>That of a group which the ledger does not have.</summary>
    public static readonly GroupEntry None = new(null, 0, 0);
}

/// <summary>The control ledger's rules for groups. A part of <see cref="TenantRules"/>. Pure.</summary>
public static class GroupRules
{
    /// <summary>A hold ends by itself after this time, in case its control node fails.</summary>
    public const long HoldMs = 45_000;

    /// <summary>What the ledger has about a group, by its name on the clusters.</summary>
    public static GroupEntry EntryOf(FederationImage image, string clusterName) =>
        QualifiedName.Parse(clusterName) is var (tenant, name) && image.Tenants.Find(tenant)?.Groups.GetValueOrDefault(name) is { } entry ? entry : GroupEntry.None;

    /// <summary>The limits that apply to a group, by its name on the clusters.</summary>
    public static LagLimits LimitsOf(FederationImage image, string clusterName) => EntryOf(image, clusterName).Limits ?? LagLimits.Default;

    internal static Decision<FederationRecord, FederationReply> Decide(TenantAccount account, FederationCommand.OfGroup command, Now now)
    {
        if (command.Group.Length > Limits.MaxManagedGroupNameChars)
        {
            return Refuse($"this works only for groups whose names have at most {Limits.MaxManagedGroupNameChars} characters");
        }

        if (command is FederationCommand.SetLagLimits { Limits: { Records: < 0 } or { Seconds: < 0 } })
        {
            return Refuse("a limit is a number from 0");
        }

        var before = account.Groups.GetValueOrDefault(command.Group, GroupEntry.None);
        var after = command switch
        {
            FederationCommand.SetLagLimits set => before with { Limits = set.Limits == LagLimits.Default ? null : set.Limits },
            FederationCommand.HoldGroup hold => before with { HeldUntilMs = hold.IsHeld ? now.WallMs + HoldMs : 0 },
            _ => GroupEntry.None with { DeletedMs = Math.Max(before.DeletedMs, now.WallMs) },
        };
        if (after == before)
        {
            return new([], new FederationReply(FederationError.None));
        }

        List<FederationRecord> records = [new FederationRecord.GroupChanged(command.Tenant, command.Group, after)];
        if (before == GroupEntry.None && account.Groups.Count >= Limits.MaxManagedGroups)
        {
            // The commits of the group that was deleted first have most probably been copied by now.
            var oldest = account.Groups.Where(group => group.Value.Limits is null && group.Value.HeldUntilMs <= now.WallMs).OrderBy(static group => group.Value.DeletedMs).FirstOrDefault();
            if (oldest.Key is not null)
            {
                records.Add(new FederationRecord.GroupChanged(command.Tenant, oldest.Key, GroupEntry.None));
            }
            else if (after.Limits is not null)
            {
                return Refuse($"at most {Limits.MaxManagedGroups} groups of a tenant can have limits of their own");
            }
        }

        return new(records, new FederationReply(FederationError.None));
    }

    internal static TenantAccount Apply(TenantAccount account, FederationRecord.GroupChanged changed) =>
        account with { Groups = changed.Entry == GroupEntry.None ? account.Groups.Remove(changed.Group) : account.Groups.SetItem(changed.Group, changed.Entry) };

    private static Decision<FederationRecord, FederationReply> Refuse(string why) => new([], FederationReply.Refused(FederationError.Invalid, why));
}
