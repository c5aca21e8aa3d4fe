using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Creates, alters, moves and deletes bundles.</summary>
internal static class BundleChanges
{
    private const string Bundles = "/console/bundles";

    public static async Task<Change> CreateAsync(Visit visit, Form form)
    {
        var regions = await visit.RegionsAsync();
        var tenant = form.Choice("tenant", "Tenant", await visit.TenantsAsync());
        var name = form.Required("name", "Name", example: "billing");
        var wish = new BundleWish
        {
            Name = name,
            Prefix = form.Required("prefix", "Prefix", "Topics, groups and transactional ids that begin with it are members.", "billing-"),
            Topics = form.Words("topics", "Further topics", "They must exist.", "orders, refunds"),
            Home = form.Choice("home", "Home", regions, "The region that accepts writes."),
            Mirrors = form.Checks("mirror", "Mirrors", regions),
            Failover = MirrorChanges.FailoverMode(form, present: null),
        };
        wish = wish with { Mirrors = [.. wish.Mirrors.Where(region => region != wish.Home)] };
        return new("Create a bundle", "The bundle takes over the matching topics of its home, also later ones.", "Create bundle", Bundles)
        {
            Command = new FedCommand("bundle create", name).With("--tenant", tenant).With("--prefix", wish.Prefix)
                .WithEach("--topic", wish.Topics).With("--home", wish.Home).WithEach("--mirror", wish.Mirrors)
                .With("--failover", wish.Failover),
            Run = () => SendAsync(visit, BundleCalls.Create(tenant, wish), $"Bundle {name} is created"),
        };
    }

    public static async Task<Change> AlterAsync(Visit visit, Form form)
    {
        var bundle = await FindAsync(visit);
        var (tenant, name, others) = (bundle.Tenant, bundle.Name, (await visit.RegionsAsync()).Except([bundle.Home, .. bundle.Mirrors]));
        var body = new AlterBundleBody
        {
            Topics = form.Words("topics", "Add topics", "They must exist.", "orders, refunds"),
            RemoveTopics = OrNull(form.Checks("remove-topic", "Remove topics", bundle.Topics, "They keep their records and mirrors.")),
            Mirrors = OrNull(form.Checks("mirror", "Add mirrors", others)),
            Failover = MirrorChanges.FailoverMode(form, bundle.Failover),
        };
        if (body == new AlterBundleBody())
        {
            form.Refuse("the form changes nothing");
        }

        return new($"Change the bundle {name}", "Leave empty what stays as it is.", "Change bundle", Address.Bundle(tenant, name))
        {
            Command = new FedCommand("bundle alter", name).With("--tenant", tenant).WithEach("--topic", body.Topics)
                .WithEach("--remove-topic", body.RemoveTopics).WithEach("--mirror", body.Mirrors).With("--failover", body.Failover),
            Run = () => SendAsync(visit, BundleCalls.Alter(name, tenant, body), $"Bundle {name} is changed"),
        };

        static string[]? OrNull(string[] names) => names.Length == 0 ? null : names;
    }

    public static Change RemoveMirror(Visit visit)
    {
        var (tenant, name, region) = (visit.Need("tenant"), visit.Need("bundle"), visit.Need("region"));
        var description = $"Region {region} deletes its replicas of all topics of the bundle, and can no longer become their home.";
        return new($"Remove the mirrors of {name} in {region}", description, "Remove mirrors", Address.Bundle(tenant, name))
        {
            Command = new FedCommand("bundle alter", name).With("--tenant", tenant).With("--remove-mirror", region),
            Confirmation = name,
            Preview = () => MembersAsync(visit, $"would have no mirror in {region}"),
            Run = () => SendAsync(visit, BundleCalls.Alter(name, tenant, new() { RemoveMirrors = [region] }), "The mirrors are removed"),
        };
    }

    public static async Task<Change> MoveAsync(Visit visit, Form form)
    {
        var bundle = await FindAsync(visit);
        var (to, waits) = (HomeChanges.NewHome(form, bundle.Mirrors), HomeChanges.AcceptsWait(form));
        var aborts = form.Check("abort-transactions", "Abort transactions that stay open", "Their records are lost.");
        var body = new MoveBody { Tenant = bundle.Tenant, Bundle = bundle.Name, To = to, AcceptWait = waits, AbortTransactions = aborts };
        var description = $"Its home is {bundle.Home} now. Producers wait for a moment, and no committed record is lost.";
        return new($"Move the home of {bundle.Name}", description, "Move home", Address.Bundle(bundle.Tenant, bundle.Name))
        {
            Command = new FedCommand("bundle move", bundle.Name).With("--tenant", bundle.Tenant).With("--to", to)
                .WithFlag("--accept-wait", waits).WithFlag("--abort-transactions", aborts),
            Confirmation = bundle.Name,
            Preview = () => MembersAsync(visit, "would get a new home"),
            Run = () => HomeChanges.SendAsync(visit, body),
        };
    }

    public static Change CancelMove(Visit visit)
    {
        var (tenant, name) = (visit.Need("tenant"), visit.Need("bundle"));
        const string Description = "The old home then accepts writes again. This works only until the new home takes over.";
        return new($"Cancel the move of {name}", Description, "Cancel move", Address.Bundle(tenant, name))
        {
            Command = new FedCommand("bundle move", name).With("--tenant", tenant).WithFlag("--cancel"),
            Run = () => SendAsync(visit, BundleCalls.CancelMove(name, tenant), "The move is cancelled"),
        };
    }

    public static Change Delete(Visit visit)
    {
        var (tenant, name) = (visit.Need("tenant"), visit.Need("bundle"));
        const string Description = "Its topics stay, with their records and mirrors. A failover no longer keeps their transactions atomic.";
        return new($"Delete the bundle {name}", Description, "Delete bundle", Address.Bundle(tenant, name))
        {
            Command = new FedCommand("bundle delete", name).With("--tenant", tenant),
            Confirmation = name,
            Preview = () => MembersAsync(visit, "would stay, without a bundle"),
            Run = async () => await SendAsync(visit, BundleCalls.Delete(name, tenant), $"Bundle {name} is deleted")
                with { Next = ("Show the bundles", Bundles) },
        };
    }

    public static Task<BundleResource> FindAsync(Visit visit) =>
        visit.Api.GetAsync(BundleCalls.Describe(visit.Need("bundle"), visit.Need("tenant")));

    /// <summary>The members without the commit log, which is the first one.</summary>
    public static BundleMember[] TopicsOf(BundleResource bundle) => [.. bundle.Members.Skip(1)];

    private static async Task<Outcome> MembersAsync(Visit visit, string fate)
    {
        var topics = TopicsOf(await FindAsync(visit));
        return new Outcome($"{Show.Count(topics.Length, "topic")} {fate}")
            .WithTable("Topic|Partitions|State", topics, static topic => [topic.Name, topic.Partitions, topic.State]);
    }

    private static async Task<Outcome> SendAsync(Visit visit, ControlCall<BundleResource> call, string headline)
    {
        var answer = await visit.Api.SendAsync(call);
        return Outcome.Of(answer, headline, answer.Value.Reason, answer.Value.Warning)
            with { Next = ("Open the bundle", Address.Bundle(answer.Value.Tenant, answer.Value.Name)) };
    }
}
