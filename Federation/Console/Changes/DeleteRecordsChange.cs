using System.Globalization;
using Federation.WebConsole.Parts;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Deletes a topic's oldest records.</summary>
internal static class DeleteRecordsChange
{
    private const string Description = "This deletes records in the topic's home, its mirrors and tiered storage. It cannot be undone.";

    public static async Task<Change> DescribeAsync(Visit visit, Form form)
    {
        var topic = await TopicChanges.FindAsync(visit);
        var region = TopicChanges.RegionOf(topic);
        var which = form.Choice("which", "Records", [("all", "All"), ("time", "Before a time"), ("offset", "Before an offset")]) ?? "all";
        var text = form.Text("value", "Time or offset", "A time is 2027-01-31 08:00:00 in UTC, or how long ago, as 2h.");
        text = which == "time" && text is not null ? Show.WithZone(text) : text;
        var body = Read(visit, form, which, text) with { Partition = form.Number("partition", "Partition", "Leave it empty for all.") };
        return new($"Delete records of {topic.Name}", Description, "Delete records", TopicChanges.AddressOf(topic))
        {
            Command = new FedCommand("topic delete-records", topic.Name).With("--tenant", topic.Tenant).With("--region", region)
                .WithFlag("--all", body.All).With($"--before-{which}", text).With("--partition", body.Partition),
            Confirmation = topic.Name,
            Preview = () => SendAsync(body with { DryRun = true }, "these offsets would be deleted"),
            Run = () => SendAsync(body, "The records are deleted"),
        };

        async Task<Outcome> SendAsync(DeleteRecordsBody sent, string headline)
        {
            var (ranges, unfinished) = (await visit.Api.SendAsync(TopicCalls.DeleteRecords(topic.Name, topic.Tenant, sent, region))).Value;
            var rows = ranges.Select(at => new[] { at.Topic, $"{at.Partition}", at.To > at.From ? $"{at.From} to {at.To - 1}" : "none" });
            return new(unfinished is [] ? headline : "Not all records are deleted yet")
            {
                IsComplete = unfinished is [], Notes = unfinished, Table = [["Topic", "Partition", "Offsets"], .. rows],
            };
        }
    }

    private static DeleteRecordsBody Read(Visit visit, Form form, string which, string? text)
    {
        var why = which == "all" ? "choose whether the value is a time or an offset, or leave it empty" : "an offset is a number from 0";
        switch (which)
        {
            case "all" when text is null:
                return new() { All = true };
            case "offset" when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var offset):
                return new() { BeforeOffset = offset };
            case "time" when Moments.TryParse(text ?? "", visit.Time.GetUtcNow(), out var ms, out why):
                return new() { BeforeMs = ms };
            default:
                form.Refuse(why!);
                return new();
        }
    }
}
