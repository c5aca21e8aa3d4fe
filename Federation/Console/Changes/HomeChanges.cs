using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Moves homes, fails regions over, and settles what a failover has left out.</summary>
internal static class HomeChanges
{
    private const string Failover = "/console/failover";
    private const string Losses = "/console/losses";

    public static async Task<Change> MoveAsync(Visit visit, Form form)
    {
        var topic = await TopicChanges.FindAsync(visit);
        var from = TopicChanges.RegionOf(topic);
        var to = from is null ? NewHome(form, topic.Mirrors) : form.Choice(
            "to", "New home", (await visit.RegionsAsync()).Except([from]).Select(static one => (one, one)), "It gets a mirror first.");
        var waits = AcceptsWait(form);
        return new($"Move the home of {topic.Name}", $"Its home is {topic.Home} now. Producers wait for a moment, and no record is lost.", "Move home", Address.Topic(topic.Tenant, topic.Name))
        {
            Command = new FedCommand("topic move", topic.Name).With("--tenant", topic.Tenant).With("--region", from).With("--to", to)
                .WithFlag("--accept-wait", waits),
            Confirmation = topic.Name,
            Run = () => SendAsync(
                visit, new() { Tenant = topic.Tenant, Topics = [topic.Name], From = from, To = to, AcceptWait = waits ? true : null }),
        };
    }

    public static async Task<Change> LeaveRegionAsync(Visit visit, Form form, bool isFailover)
    {
        var region = visit.Need("region");
        var to = NewHome(form, (await visit.RegionsAsync()).Where(other => other != region));
        var accepts = isFailover
            ? form.Check("accept-loss", "Accept the loss of records", $"Needed if {region} does not answer. Records that only it has are missing until it returns with its disks.")
            : AcceptsWait(form);
        var repeats = isFailover && form.Check(
            "accept-duplicates", "Accept duplicates",
            "Needed for a new home on Apache Kafka, which may store the last batches again, and for a bundle with Kafka.");
        var aborts = form.Check("abort-transactions", "Abort transactions that stay open", "Their records are lost.");
        var leaves = form.Check("no-clients", "Move only the homes", $"Applications keep using {region}. Start no consumer elsewhere.");
        var description = isFailover ? "Its homes and applications go to other regions. If it still answers, no record is lost."
            : "This moves all its homes and applications to other regions, for maintenance. No record is lost.";
        return new(isFailover ? $"Fail over {region}" : $"Drain {region}", description, isFailover ? "Fail over" : "Drain region", Address.Of($"/console/failover?region={region}"))
        {
            Command = (isFailover ? new FedCommand("failover").With("--region", region).With("--to", to).WithFlag("--accept-loss", accepts)
                : new FedCommand("region drain", region).With("--to", to).WithFlag("--accept-wait", accepts))
                .WithFlag("--accept-duplicates", repeats).WithFlag("--abort-transactions", aborts).WithFlag("--no-clients", leaves),
            IsOfFederation = true,
            Confirmation = region,
            Preview = async () =>
            {
                var plan = await visit.Api.GetAsync(MoveCalls.Plan(region, to));
                plan = plan with { Topics = Array.FindAll(plan.Topics, static topic => !Show.IsCommitLog(topic.Topic)) };
                return new($"{Show.Count(plan.Topics.Count(static topic => topic.To is not null), "topic")} of {plan.Topics.Length} would get a new home")
                {
                    Notes = [.. plan.Unknown.Select(static unknown => $"Not known: {unknown}")],
                    Table =
                    [
                        ["Tenant", "Topic", "New home", isFailover ? "Missing records" : "Records to copy first"],
                        .. plan.Topics.Select(topic => new[]
                        {
                            topic.Tenant, topic.Topic, topic.To ?? "none", topic.To is null && !isFailover ? "" : Show.Count(topic.Records),
                        }),
                    ],
                };
            },
            Run = async () =>
            {
                var move = new MoveBody
                {
                    From = region, To = to, Failover = isFailover, AcceptLoss = isFailover && accepts,
                    AcceptDuplicates = repeats ? true : null,
                    AcceptWait = !isFailover && accepts ? true : null, AbortTransactions = aborts ? true : null,
                };
                var homes = leaves ? await SendAsync(visit, move) : await SendIfAnyAsync(visit, move);
                return leaves ? homes : Joined(homes, await ClientChanges.SendAsync(visit, ClientCalls.Follow(move), isDryRun: false));
            },
        };
    }

    public static Change Failback(Visit visit, Form form)
    {
        var region = visit.Need("region");
        var move = new MoveBody { To = region, Back = true, AcceptWait = AcceptsWait(form) ? true : null };
        const string Description = "This returns the homes and applications that a failover or a drain has taken. No record is lost.";
        return new($"Fail back to {region}", Description, "Fail back", Address.Of($"/console/failover?region={region}"))
        {
            Command = new FedCommand("failback").With("--region", region).WithFlag("--accept-wait", move.AcceptWait == true),
            IsOfFederation = true,
            Confirmation = region,
            Preview = async () =>
            {
                var moves = (await visit.Api.SendAsync(MoveCalls.Begin(move with { DryRun = true }))).Value.Moves;
                return new Outcome($"{Show.Count(moves.Length, "topic")} would return").WithTable(
                    "Tenant|Topic|Home|Mirror", moves, static one => [one.Tenant, one.Topic, one.From, one.Reason ?? one.State]);
            },
            Run = async () =>
            {
                var homes = await SendIfAnyAsync(visit, move);
                var back = ClientCalls.Failback(new("back") { From = region });
                return !homes.IsComplete ? homes
                    : Joined(homes, await ClientChanges.SendAsync(visit, back, isDryRun: false)) with { Next = ("Show the forks", Losses) };
            },
        };
    }

    public static Change CancelMove(Visit visit)
    {
        var (tenant, topic) = (visit.Need("tenant"), visit.Need("topic"));
        return new($"Cancel the move of {topic}", "The old home then accepts writes again. This works only until the new home takes over.", "Cancel move", Failover)
        {
            Command = new FedCommand("topic move", topic).With("--tenant", tenant).WithFlag("--cancel"),
            Run = async () => Outcome.Of(await visit.Api.SendAsync(MoveCalls.Cancel(topic, tenant)), "The move is cancelled"),
        };
    }

    public static Change SettleFork(Visit visit, Form form, bool isDiscarded)
    {
        var (tenant, fork, verb) = (visit.Need("tenant"), visit.Need("fork"), isDiscarded ? "Discard" : "Reconcile");
        var description = isDiscarded ? "This deletes the records that the returned region has kept. It cannot be undone."
            : "This appends the kept records to their topic, without those that producers have sent again. "
                + "They then come after newer records, and consumers may get some of them twice. "
                + "A compacted topic gets only the keys that were not written since. It cannot be undone.";
        var withTransactions = !isDiscarded && form.Check(
            "with-transactions", "Append committed transactions", "Only if no application has repeated them since the failover.");
        return new($"{verb} {fork}", description, $"{verb} fork", Losses)
        {
            Command = new FedCommand($"moves {verb.ToLowerInvariant()}", fork).With("--tenant", tenant)
                .WithFlag("--with-transactions", withTransactions),
            Confirmation = isDiscarded ? fork : null,
            Run = async () =>
            {
                var answer = await visit.Api.SendAsync(
                    isDiscarded ? MoveCalls.DiscardFork(fork, tenant) : MoveCalls.ReconcileFork(fork, tenant, withTransactions));
                var settled = answer.Value;
                if (settled.WasReconciled)
                {
                    return Outcome.Of(answer, "The fork was reconciled before, so nothing was appended");
                }

                return Outcome.Of(answer, $"The fork is {settled.State}") with
                {
                    Table = [["State", "Records", "Appended", "Present already"], [settled.State, Show.Count(settled.Records), Show.Count(settled.Appended), Show.Count(settled.Present)]],
                };
            },
        };
    }

    public static Change CloseLoss(Visit visit)
    {
        var (tenant, topic, region) = (visit.Need("tenant"), visit.Need("topic"), visit.Need("region"));
        return new($"Close the loss report of {topic}", $"You accept that its records are missing. This deletes nothing: if {region} returns with them, it keeps them.", "Close report", Losses)
        {
            Command = new FedCommand("moves close", topic).With("--tenant", tenant).With("--region", region),
            Run = async () => Outcome.Of(
                await visit.Api.SendAsync(MoveCalls.CloseLoss(topic, region, tenant)), "The loss report is closed"),
        };
    }

    public static string? NewHome(Form form, IEnumerable<string> regions) =>
        form.Choice("to", "New home", [("", "The region with the most complete mirror"), .. regions.Select(static region => (region, region))]);

    public static bool AcceptsWait(Form form) =>
        form.Check("accept-wait", "Move even if the new home is far behind", "Producers then wait until it has all records.");

    public static async Task<Outcome> SendAsync(Visit visit, MoveBody body)
    {
        // The answer depends on the old homes, so ask first. The route takes no bundle.
        var lacking = body is { Bundle: null, Back: null } ? await visit.Api.TryGetAsync(MoveCalls.Differences(body)) : null;
        var (list, _, warnings) = await visit.Api.SendAsync(MoveCalls.Begin(body));
        var done = list.Moves.Count(static move => move.State == "done");
        return new(done == list.Moves.Length ? $"{Show.Count(done, "topic")} {(done == 1 ? "has" : "have")} a new home" : $"Only {done} of {list.Moves.Length} moves are done")
        {
            IsComplete = done == list.Moves.Length,
            Notes =
            [
                .. warnings,
                .. lacking?.Differences ?? [],
                .. (list.Staying ?? []).Select(one => $"Topic {one.Topic} of {one.Tenant} stays in its region, because it has no mirror."),
                .. (list.Unknown ?? []).Select(static unknown => $"Not known: {unknown}"),
            ],
            Table =
            [
                ["Tenant", "Topic", "From", "To", "State", "Loss"],
                .. list.Moves.Select(static move => new[] { move.Tenant, move.Topic, move.From, move.To, move.Reason is null ? move.State : $"{move.State}: {move.Reason}", move.Loss ?? "" }),
            ],
            Next = body.Failover ? ("Show the loss report", Losses) : done < list.Moves.Length ? ("Show the moves", Failover) : null,
        };
    }

    /// <summary>Applications may have to move although no home does, as after an automatic failover.</summary>
    private static async Task<Outcome> SendIfAnyAsync(Visit visit, MoveBody body)
    {
        try
        {
            return await SendAsync(visit, body);
        }
        catch (ApiException e) when (e.Status == 404)
        {
            return new("No home has to move") { Notes = [e.Message] };
        }
    }

    private static Outcome Joined(Outcome homes, Outcome clients) => homes with
    {
        IsComplete = homes.IsComplete && clients.IsComplete,
        Notes = [.. homes.Notes, $"Applications: {clients.Headline}.", .. clients.Notes],
    };
}
