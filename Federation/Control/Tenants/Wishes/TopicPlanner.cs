using Federation.Control.Topics;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Policies;
using Kernel;
using Kernel.Ids;
using Protocol.Contracts.Control;
using static Federation.Control.Tenants.Wishes.TenantDraft;

namespace Federation.Control.Tenants.Wishes;

/// <summary>Plans the topics of one tenant. A part of <see cref="TenantPlanner"/>. It changes nothing and does no I/O.</summary>
/// <param name="usable">The regions that the tenant may use.</param>
/// <param name="here">The region that received the request.</param>
/// <param name="whyNotAutomatic">Why no topic can get automatic failover; null if topics can.</param>
internal sealed class TopicPlanner(TenantDraft draft, IReadOnlyList<string> usable, string here, string? whyNotAutomatic)
{
    private const string Manual = "manual";
    private const string Auto = "auto";

    /// <summary>New topics with one home.</summary>
    public List<FederationCommand.CreateTopic> Created { get; } = [];

    /// <summary>See <see cref="PlannedTenant.Settings"/>.</summary>
    public List<PlannedSettings> Settings { get; } = [];

    /// <summary>A failover mode as files have it.</summary>
    public static string Text(FailoverMode mode) => mode == FailoverMode.Auto ? Auto : Manual;

    /// <summary>The failover mode that a file names; null if it names none, or an unknown one.</summary>
    public static FailoverMode? ModeOf(string? text) => Choice.Find(text, Manual, Auto) is not { } word ? null : word == Auto ? FailoverMode.Auto : FailoverMode.Manual;

    /// <summary>The regions that have all regional topics of an active-active topic, and do not write to it.</summary>
    public static string[] MirrorsOf(ActiveActiveTopic whole, IReadOnlyList<FederatedTopic> parts) =>
        [.. parts[0].Mirrors.Add(parts[0].Home).Except(whole.Regions).Where(region => parts.All(part => part.IsIn(region))).Select(static region => region.Name)];

    public void Plan(TopicWish? topic)
    {
        if (topic?.Name is not { } name)
        {
            draft.Problem("topics", "a topic needs a name");
            return;
        }

        var path = $"topics/{name}";
        var (settings, setting, why) = SettingUnits.ReadChanges(topic.Configs ?? []);
        var parts = ActiveActiveTopic.TopicsOf(draft.Image, draft.Tenant, name);
        var whole = draft.Image.ActiveActive.GetValueOrDefault(QualifiedName.Of(draft.Tenant, name));
        var mode = ModeOf(topic.Failover);
        if (settings is null)
        {
            draft.Problem($"{path}/configs/{setting}", why!);
        }
        else if (topic.Failover is not null && mode is null)
        {
            draft.Problem($"{path}/failover", $"`failover` is manual or auto, not '{topic.Failover}'");
        }
        else if ((whole is not null || topic.ActiveActive is not null) && (topic.Home is not null || mode == FailoverMode.Auto))
        {
            draft.Problem(path, $"topic {name} is active-active, and has a home in each of its regions: leave out `home` and `failover`");
        }
        else if (mode == FailoverMode.Auto && parts is not [{ Failover: FailoverMode.Auto }] && whyNotAutomatic is not null)
        {
            draft.Problem($"{path}/failover", whyNotAutomatic);
        }
        else if (parts.Count == 0)
        {
            PlanNew(topic, name, path, settings, mode ?? FailoverMode.Manual);
        }
        else
        {
            // In this order, because rpo.max and automatic failover need mirrors.
            PlanPartitions(topic, path, parts.Max(static part => part.Partitions));
            PlanWriters(topic, name, path, whole);
            PlanMirrors(topic, name, path, whole, parts);
            PlanSettings(name, path, settings);
            if (whole is null && mode is { } wanted && wanted != parts[0].Failover && Do($"{path}/failover", new FederationCommand.SetFailover(draft.Tenant, name, wanted)))
            {
                draft.Note(Change, $"failover of topic {name}", Text(parts[0].Failover), Text(wanted));
            }
        }
    }

    private void PlanNew(TopicWish topic, string name, string path, SettingChanges settings, FailoverMode mode)
    {
        var (partitions, configs) = (topic.Partitions ?? 1, settings.ApplyTo([]));
        var log = draft.Image.BundleOfTopic(draft.Tenant, name) is { } bundle ? draft.Image.LogOf(bundle) : null;
        var homes = topic.ActiveActive ?? [topic.Home ?? log?.Home.Name ?? (usable.Contains(here) ? here : usable[0])];
        var mirrors = topic.Mirrors ?? [.. log?.Mirrors.Select(static region => region.Name) ?? usable.Except(homes)];
        mirrors = [.. mirrors, .. log is null ? MirrorPolicy.RegionsOf(draft.Image, draft.Tenant, name).Except(mirrors).Except(homes) : []];
        if (topic.ActiveActive is null)
        {
            var create = new FederationCommand.CreateTopic(draft.Tenant, name, partitions, homes[0], mirrors, configs) { Failover = mode };
            if (!draft.Try(path, create))
            {
                return;
            }

            Created.Add(create);
        }
        else if (!Do(path, new FederationCommand.JoinRegions(draft.Tenant, name, homes, partitions, mirrors, configs)))
        {
            return;
        }

        draft.Note(
            Add,
            $"topic {name}",
            now: $"{partitions} partition{(partitions == 1 ? "" : "s")}, {(topic.ActiveActive is null ? "home" : "active-active in")} {string.Join(", ", homes)}"
                + (mirrors.Length > 0 ? $", mirrored to {string.Join(", ", mirrors)}" : "") + (mode == FailoverMode.Auto ? ", automatic failover" : ""));
        foreach (var (setting, value) in configs)
        {
            draft.Note(Add, $"setting {setting} of topic {name}", now: value);
        }

        // If a client has created the topic already, it is adopted with the settings that it has. So they are set afterwards, too.
        AddSettings(path, new(name, settings) { NewTopic = ActiveActiveTopic.TopicsOf(draft.Image, draft.Tenant, name)[0] });
    }

    private void PlanPartitions(TopicWish topic, string path, int present)
    {
        if (topic.Partitions is { } partitions && partitions != present)
        {
            draft.Problem(
                $"{path}/partitions",
                $"topic {topic.Name} was created with {present} partitions. Write {present}; a client adds partitions with `kafka-topics.sh --alter --topic {topic.Name} --partitions {partitions}`");
        }
    }

    private void PlanWriters(TopicWish topic, string name, string path, ActiveActiveTopic? whole)
    {
        if (topic.ActiveActive is not { } wanted)
        {
            return;
        }

        var present = whole?.Regions.Select(static region => region.Name).ToList() ?? [];
        var added = wanted.Except(present).ToList();
        if (present.Except(wanted).ToList() is { Count: > 0 } unlisted)
        {
            draft.Problem(
                $"{path}/active-active",
                $"topic {name} is also written in {string.Join(", ", unlisted)}, and `fed apply` removes no region. Write [{string.Join(", ", present)}]. "
                    + $"To remove it, first run `fed topic remove-region {name} --tenant {draft.Tenant} --region {unlisted[0]}`");
        }
        else if ((whole is null || added.Count > 0) && Do($"{path}/active-active", new FederationCommand.AddWriters(draft.Tenant, name, added)))
        {
            added.ForEach(region => draft.Note(Add, $"writing region of topic {name}", now: region));
        }
    }

    /// <param name="parts">The topic, or its regional topics, before this plan.</param>
    private void PlanMirrors(TopicWish topic, string name, string path, ActiveActiveTopic? whole, IReadOnlyList<FederatedTopic> parts)
    {
        var existing = parts[0];
        var isAway = draft.IsAway(path, existing, topic.Home);

        // If the file names no home, and the home has moved to one of the file's mirrors, the former home is a mirror that the file does not list.
        string[] present = whole is null ? [.. existing.Mirrors.Select(static region => region.Name)] : MirrorsOf(whole, parts);
        var unlisted = present.Except(topic.Mirrors ?? []).Except(topic.ActiveActive ?? []).Where(region => region != topic.Home).ToList();
        unlisted.RemoveAll(MirrorPolicy.RegionsOf(draft.Image, draft.Tenant, name).Contains);
        if (!isAway && topic.Mirrors is { } listed
            && unlisted.Count > (whole is null && topic.Home is null && listed.Contains(existing.Home.Name) ? 1 : 0))
        {
            draft.Problem(
                $"{path}/mirrors",
                $"topic {name} has a mirror in {string.Join(", ", unlisted)}, and `fed apply` removes no mirror. Write [{string.Join(", ", present)}], or leave out `mirrors`. "
                    + $"To remove it, first run `fed mirror remove {name} --tenant {draft.Tenant} --region {unlisted[0]}`");
        }

        foreach (var mirror in (topic.Mirrors ?? []).Select(static region => region ?? ""))
        {
            var lacking = ActiveActiveTopic.TopicsOf(draft.Image, draft.Tenant, name).Where(part => !part.IsIn(new RegionId(mirror))).ToList();
            if (lacking.Count > 0 && lacking.TrueForAll(part => Do($"{path}/mirrors", new FederationCommand.AddMirror(draft.Tenant, part.Name, mirror))))
            {
                draft.Note(Add, $"mirror of topic {name}", now: mirror);
            }
        }
    }

    private void PlanSettings(string name, string path, SettingChanges wanted)
    {
        var parts = ActiveActiveTopic.TopicsOf(draft.Image, draft.Tenant, name);
        if (wanted.WhyUnknown(parts) is { } unknown)
        {
            draft.Problem($"{path}/configs", unknown);
            return;
        }

        var changes = new Dictionary<string, string?>(StringComparer.Ordinal);
        foreach (var (setting, value) in wanted.Values)
        {
            // A client may have set the same value in another unit.
            if (parts.FirstOrDefault(part => (part.Configs.TryGetValue(setting, out var old) ? SettingUnits.Convert(setting, old).Value : null) != value) is { } differing)
            {
                changes[setting] = value;
                draft.NoteValue($"setting {setting} of topic {name}", differing.Configs.GetValueOrDefault(setting), value);
            }
        }

        AddSettings(path, new(name, new(changes)));
    }

    private void AddSettings(string path, PlannedSettings planned)
    {
        if (planned.Changes.Values.Count == 0)
        {
            return;
        }

        var parts = ActiveActiveTopic.TopicsOf(draft.Image, draft.Tenant, planned.Topic);
        if (planned.Changes.WhyRefused(parts) is { } reason)
        {
            draft.Problem($"{path}/configs", reason);
        }

        Settings.Add(planned with { Regions = [.. parts[0].Mirrors.Add(parts[0].Home).Select(static region => region.Name)] });
    }

    /// <summary>Adds a command to the plan, if it is possible.</summary>
    private bool Do(string path, FederationCommand command)
    {
        var isPossible = draft.Try(path, command);
        if (isPossible)
        {
            draft.Commands.Add(command);
        }

        return isPossible;
    }
}
