using System.Globalization;
using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Resets and deletes groups, parks their records, and replays dead letters.</summary>
internal static class GroupChanges
{
    public static Change Reset(Visit visit, Form form)
    {
        var (tenant, group) = (visit.Need("tenant"), visit.Need("group"));
        var to = form.Choice("to", "Reset to", [("earliest", "The start"), ("latest", "The end"), ("time", "A time"), ("offset", "An offset"), ("shift", "Shift by a number of offsets")]);
        var text = form.Text("value", "Time, offset or number", "A time is 2027-01-31 08:00:00 in UTC, or how long ago, as 2h. A negative number shifts back.");
        text = to == "time" && text is not null ? Show.WithZone(text) : text;
        var topic = form.Text("topic", "Topic", "Empty: all topics that the group has offsets for.");
        var partition = form.Number("partition", "Partition", "Empty: all partitions.");
        var skips = SkipsUnreachable(form);
        if (partition is not null && topic is null)
        {
            form.Refuse("a partition needs its topic");
        }

        var body = new ResetGroupBody(to, ValueOf(to, text, visit, form), topic is null ? null : [new(topic, partition is { } one ? [one] : null)], SkipUnreachable: skips);
        var command = new FedCommand("group reset", group).With("--tenant", tenant).With("--topic", partition is null ? topic : $"{topic}:{partition}");
        return new($"Reset the offsets of {group}", "The group must have no members. Its offsets are set in all regions.", "Reset offsets", Address.Group(tenant, group))
        {
            Command = (to is "earliest" or "latest" ? command.WithFlag($"--to-{to}") : command.With(to == "shift" ? "--shift-by" : $"--to-{to}", text ?? "VALUE"))
                .WithFlag("--skip-unreachable", skips),
            Preview = () => SendAsync(body with { DryRun = true }, "the group would get these offsets"),
            Run = () => SendAsync(body, "The offsets are reset"),
        };

        async Task<Outcome> SendAsync(ResetGroupBody sent, string headline)
        {
            var reset = (await visit.Api.SendAsync(GroupCalls.Reset(group, tenant, sent))).Value;
            return OutcomeOf(headline, reset.Notes, reset.Troubles) with
            {
                Table =
                [
                    ["Topic", "Partition", "Region", "From", "To", "State"],
                    .. reset.Offsets.Select(static at => new[] { at.Topic, $"{at.Partition}", at.Region, at.From is null ? "none" : $"{at.From}", $"{at.To}", $"{at.State} {at.Remark}" }),
                ],
            };
        }
    }

    public static Change Delete(Visit visit, Form form)
    {
        var (tenant, group, skips) = (visit.Need("tenant"), visit.Need("group"), SkipsUnreachable(form));
        return new($"Delete the group {group}", "This deletes its offsets in all regions. The group must have no members.", "Delete group", Address.Group(tenant, group))
        {
            Command = new FedCommand("group delete", group).With("--tenant", tenant).WithFlag("--skip-unreachable", skips),
            Confirmation = group,
            Run = async () =>
            {
                var deletion = (await visit.Api.SendAsync(GroupCalls.Delete(group, tenant, skips))).Value;
                return OutcomeOf($"The group is deleted in {string.Join(", ", deletion.Regions)}", deletion.Notes, deletion.Troubles) with { Next = ("Show the groups", "/console/groups") };
            },
        };
    }

    public static Change Park(Visit visit, Form form)
    {
        var (tenant, group, topic) = (visit.Need("tenant"), visit.Need("group"), visit.Need("topic"));
        var (partition, offset) = ((int?)Math.Min(int.MaxValue, visit.Number("partition") ?? 0), visit.Number("offset"));
        var target = form.Text("dlq", "Dead-letter topic", "It must exist.", $"dlq.{topic}");
        return new($"Park offset {offset} of {topic}", $"This stores the record as a dead letter, and moves {group} past it in partition {partition}.", "Park record", Address.Group(tenant, group))
        {
            Command = new FedCommand("group park", group, $"{topic}:{partition}:{offset}").With("--tenant", tenant).With("--dlq", target).With("--region", visit["region"]),
            Run = async () =>
            {
                var body = new ParkBody(topic, partition, offset, target, Region: visit["region"]);
                var parked = (await visit.Api.SendAsync(GroupCalls.Park(group, tenant, body))).Value;
                return OutcomeOf($"The record is in {parked.DeadLetterTopic}, and the group continues at offset {parked.Next}", parked.Notes, parked.Troubles);
            },
        };
    }

    public static Change Replay(Visit visit, Form form)
    {
        var (tenant, topic, region) = (visit.Need("tenant"), visit.Need("topic"), visit["region"]);
        var words = Choice.Split(form.Required("letters", "Dead letters", "Each as PARTITION:OFFSET, separated by spaces.", "0:0 0:1"));
        var to = form.Text("to", "Topic to write to", "Empty: the topic that each dead letter comes from.");
        var origins = form.Words(
            "origin", "Expected origins", "Topics to which they may return, besides the one after which their topic is named.", "orders");
        var reason = visit.User is { Records: "with-reason" }
            ? form.Text("reason", "Reason", "Needed if you name a topic. The tenant sees it in its audit log.")
            : null;
        DeadLetterPosition[] positions = [.. words.Select(PositionOf).OfType<DeadLetterPosition>()];
        if (positions.Length < words.Length)
        {
            form.Refuse("a dead letter is written as PARTITION:OFFSET, such as 0:42");
        }

        var back = Address.Of($"/console/dead-letter-topic?tenant={tenant}&topic={topic}&region={region}");
        return new($"Replay from {topic}", "This writes dead letters to a topic again. All groups of that topic read them, and they stay in the dead-letter topic.", "Replay", back)
        {
            Command = new FedCommand("dlq replay", [topic, .. words]).With("--tenant", tenant).With("--to", to).With("--region", region)
                .WithEach("--origin", origins).With("--reason", reason),
            Preview = () => SendAsync(isDryRun: true),
            Run = () => SendAsync(isDryRun: false),
        };

        async Task<Outcome> SendAsync(bool isDryRun)
        {
            var call = DeadLetterCalls.Replay(topic, tenant, new(positions, to, isDryRun) { Origins = origins }, region, reason);
            var result = (await visit.Api.SendAsync(call)).Value;
            return OutcomeOf($"{(isDryRun ? "this would replay" : "Replayed")} {Show.Count(result.Records.Length, "dead letter")}", [], result.Failure is { } why ? [why] : []) with
            {
                Table = [["Dead letter", "Topic", "Partition", "New offset"], .. result.Records.Select(static at => new[] { $"{at.DeadLetter}", at.Topic, $"{at.Partition}", $"{at.Offset}" })],
            };
        }
    }

    private static long? ValueOf(string? to, string? text, Visit visit, Form form)
    {
        if (to is "earliest" or "latest")
        {
            if (text is not null)
            {
                form.Refuse($"a reset to the start or the end takes no value; choose what '{text}' means, or remove it");
            }

            return null;
        }

        var why = $"'{text}' is not a whole number";
        if (to == "time" ? !Moments.TryParse(text ?? "", visit.Time.GetUtcNow(), out var value, out why)
            : !long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value))
        {
            form.Refuse(why);
        }

        return value;
    }

    private static DeadLetterPosition? PositionOf(string word) => word.Split(':') is [var first, var second]
        && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var partition) && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
        ? new(partition, offset)
        : null;

    private static bool SkipsUnreachable(Form form) => form.Check("skip-unreachable", "Continue without regions that do not answer", "The group may still have members there.");

    private static Outcome OutcomeOf(string headline, string[] notes, string[] problems) =>
        new(problems.Length == 0 ? headline : "Not everything was done") { IsComplete = problems.Length == 0, Notes = [.. problems, .. notes] };
}
