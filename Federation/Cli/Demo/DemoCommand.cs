using System.CommandLine;
using Federation.Cli.Schemas;
using Federation.Cli.Tenants;
using Kernel;
using Protocol.Contracts.Control;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Demo;

/// <summary>`fed demo`: fills a running `fed up` with the <see cref="DemoStory"/>, and runs its applications for a while.</summary>
internal static class DemoCommand
{
    private const long MaxSeconds = 24 * 3600;

    private static readonly Option<long?> Duration = new("--duration")
    {
        Description = "How long the applications write and read; 0 only fills the federation (default: 2m, in which `fed doctor` finds all mistakes)",
        CustomParser = NumberOption.ReadSeconds,
    };

    public static Command Build() => new Command(
        "demo", "Fills a running `fed up` with tenants, schemas, traffic and a few typical mistakes")
    {
        Duration, OutageCommands.BuildStop(), OutageCommands.BuildStart(),
    }.Does(static (client, parsed, _, cancel) => RunAsync(client, parsed, cancel));

    private static async Task<int> RunAsync(ControlClient client, ParseResult parsed, CancellationToken cancel)
    {
        var seconds = (parsed.GetValue(Duration) ?? 120) is >= 0 and <= MaxSeconds and var valid ? valid : throw new CliException("--duration is at most 1d", ExitCode.Usage);
        if ((await client.SendAsync(AccessCalls.WhoAmI(), cancel).ConfigureAwait(false)).Value.IsSignedIn)
        {
            throw new CliException("this federation has operators, so it may be in use. `fed demo` makes mistakes on purpose: run it against `fed up`", ExitCode.Denied);
        }

        var (output, url, applications) = (parsed.InvocationConfiguration.Output, CommandTree.UrlOf(parsed), new List<DemoApplication>());
        try
        {
            await FillAsync(client, HttpAddress.Parse(url), applications, output, cancel).ConfigureAwait(false);
            string[] lines =
            [
                "", "These are mistakes, on purpose:", .. DemoStory.Mistakes.Select(static mistake => $"  {mistake}"), "",
                $"Open {new Uri(HttpAddress.Parse(url), "/console")}, or run `fed doctor`. `fed tenant delete NAME` removes a tenant.",
                .. seconds == 0 ? Array.Empty<string>() : [$"The applications run for {Durations.Text(seconds * 1000)} (--duration). Ctrl+C stops them."],
            ];
            await output.WriteLineAsync(string.Join(output.NewLine, lines)).ConfigureAwait(false);
            await (seconds == 0 ? Task.CompletedTask : RunClientsAsync(applications, TimeSpan.FromSeconds(seconds), cancel)).ConfigureAwait(false);
            await output.WriteLineAsync($"{applications.Sum(static application => application.Written)} records written.").ConfigureAwait(false);
            return ExitCode.Ok;
        }
        finally
        {
            applications.ForEach(static application => application.Dispose());
        }
    }

    /// <param name="applications">Gets the applications of all topics.</param>
    private static async Task FillAsync(ControlClient client, Uri url, List<DemoApplication> applications, TextWriter output, CancellationToken cancel)
    {
        var (regions, _) = await client.SendAsync(RegionCalls.List(), cancel).ConfigureAwait(false);
        var setUp = new DemoSetUp(client, [.. regions.Regions.Select(static region => region.Name)]);
        var (isFilled, homeOfOrders) = (await setUp.HasStoppedGroupAsync(cancel).ConfigureAwait(false), "");
        foreach (var tenant in DemoStory.Tenants)
        {
            var (credential, homes) = await setUp.CreateAsync(tenant, cancel).ConfigureAwait(false);
            using var registry = new RegistryClient(new(url, "/registry"), RegistryAccess.Basic($"{credential.Username}:{credential.Password}"));
            foreach (var topic in tenant.Topics.Where(static topic => topic.PerSecond > 0))
            {
                var region = CredentialFile.RegionOf(credential, homes[topic.Name], output);
                applications.Add(new(topic, CredentialClients.ConfigOf(credential, region), await RegisterAsync(registry, topic, cancel).ConfigureAwait(false)));
            }

            homeOfOrders = tenant.Name == DemoStory.Shop ? homes[DemoStory.Orders] : homeOfOrders;
            await output.WriteLineAsync($"{tenant.Name}: {string.Join(", ", tenant.Topics.Select(topic => $"{topic.Name} in {homes[topic.Name]}"))}").ConfigureAwait(false);
        }

        if (!isFilled)
        {
            await Task.WhenAll(applications.Select(application => OnThread(() => application.WriteEarlier(cancel)))).ConfigureAwait(false);
            await setUp.StopGroupAsync(homeOfOrders, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Registers the versions of a topic's schema. Returns the last one; null if it has none.</summary>
    private static async Task<RecordSchema?> RegisterAsync(RegistryClient registry, DemoTopic topic, CancellationToken cancel)
    {
        var catalog = new SchemaCatalog(registry.CallAsync, TimeProvider.System);
        RecordSchema? last = null;
        try
        {
            foreach (var text in topic.Schemas)
            {
                last = await catalog.RegisterAsync($"{topic.Name}-value", topic.SchemaType, text, cancel).ConfigureAwait(false);
            }

            return last;
        }
        catch (SchemaLookupException e)
        {
            throw new CliException($"the schema of {topic.Name} cannot be registered: {e.Message}", ExitCode.Error);
        }
    }

    /// <summary>If one client fails, all stop.</summary>
    private static async Task RunClientsAsync(List<DemoApplication> applications, TimeSpan duration, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        stop.CancelAfter(duration);
        var clients = applications.SelectMany(application => application.Clients(stop.Token)).Select(OnThread).ToList();
        await Task.WhenAny(clients).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(clients).ConfigureAwait(false);
    }

    private static Task OnThread(Action work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
