using System.Globalization;
using System.Text.Json;
using Loadtests.Bench;
using Loadtests.Load;
using Loadtests.Scenarios;

namespace Loadtests.Costs;

/// <summary>Where clients connect, at Federation or at Apache Kafka.</summary>
internal sealed record Place(string Name, Listener Listener, bool IsKafka = false)
{
    public override string ToString() => Name;
}

/// <summary>The load generator of the race tool. It needs little processor time, so the servers get most of the machine.</summary>
internal sealed class Kload(string peers, Started started)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>Whether single requests may fail.</summary>
    public bool AllowsErrors { get; init; }

    /// <summary>A program that starts it, with that program's arguments; empty for none.</summary>
    public string[] StartedBy { get; init; } = [];

    /// <summary>Runs a command, and returns its figures. With a credential, it signs in with SASL/PLAIN. Throws <see cref="LoadException"/>, also if requests have failed.</summary>
    /// <param name="options">Further options, with blanks between them.</param>
    public async Task<Func<string, double>> RunAsync(string command, Place place, double warmUp, double seconds, FormattableString options)
    {
        var program = Path.GetFullPath(Path.Combine(peers, "race", "kload"));
        if (!File.Exists(program))
        {
            throw new LoadException($"{program} is missing: set --peers to the folder with the race tool and Apache Kafka");
        }

        var clients = place.Listener.Clients;
        string[] arguments =
        [
            .. StartedBy, program, command, "--json", "-", "--bootstrap", clients.BootstrapServers,
            .. FormattableString.Invariant($"--warmup {warmUp} --seconds {seconds}").Split(' '),
            .. options.ToString(CultureInfo.InvariantCulture).Split(' '),
            .. clients.SaslUsername is { } user ? ["--sasl-plain", $"{user}:{clients.SaslPassword}"] : Array.Empty<string>(),
            .. clients.SslCaLocation is { } authority ? ["--tls-ca", authority] : Array.Empty<string>(),
        ];
        var name = $"kload {command} ({place})";
        var output = await started.Add(() => new Command(name, new(arguments[0], arguments[1..])))
            .EndAsync(TimeSpan.FromSeconds(warmUp + seconds) + Patience).ConfigureAwait(false);
        using var document = JsonDocument.Parse(output);
        var figures = document.RootElement.Clone();
        return figures.TryGetProperty("error_kinds", out var errors) && command != "many" && !AllowsErrors
            ? throw new LoadException($"{name} had errors: {JsonSerializer.Serialize(errors)}")
            : figure => figures.TryGetProperty(figure, out var value) ? value.GetDouble() : throw new LoadException($"{name} has no figure {figure}");
    }
}
