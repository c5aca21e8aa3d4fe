using System.Globalization;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.World.Harness;

/// <summary>What an application says about its zone.</summary>
internal enum ZoneHint
{
    None,
    ClientId,
    ClientRack,
}

/// <summary>Programs of clients/zones. Each writes with idempotence, and checks the records of all in a group of its own.</summary>
internal sealed class ZonedLoad(ZonedRegion region, IssuedCredential credential) : IAsyncDisposable
{
    /// <summary>Key and value together.</summary>
    private const int RecordBytes = 1000;
    private const int RoundRecords = 600;

    private static readonly string Sources = Path.Combine(ScriptClient.Folder, "zones");

    private readonly string _folder = Directory.CreateDirectory(Path.Combine(region.Folder, credential.Tenant)).FullName;
    private readonly List<Application> _applications = [];

    public string Tenant => credential.Tenant;

    /// <summary>Starts an application in each zone. They write nothing yet.</summary>
    /// <param name="library">java or librdkafka.</param>
    /// <param name="rate">Records per second of each.</param>
    public async Task StartAsync(string library, ZoneHint hint, int rate, params string[] more)
    {
        SetLimit(0);
        await File.WriteAllTextAsync($"{_folder}/ca.pem", credential.Ca);
        var program = library == "java" ? await JavaProgram.CompileAsync($"{Sources}/Numbered.java", _folder)
            : [FollowingLibrary.Python, $"{Sources}/numbered.py"];
        foreach (var zone in ZonedRegion.Zones)
        {
            var (name, inId) = ($"{library}{zone}", hint == ZoneHint.ClientId ? $"az{zone}" : null);
            await File.WriteAllLinesAsync($"{_folder}/{name}",
            [
                ClientConfigs.Write(library, credential, credential.Bootstrap["eu"], $"{_folder}/ca.pem", inId),
                hint == ZoneHint.ClientRack ? $"client.rack=az{zone}" : "",
                $"group.id={name}", "enable.idempotence=true", "delivery.timeout.ms=600000", "auto.offset.reset=earliest", .. more,
            ]);
            string[] command = [.. region.Network.Enter(zone), .. program, $"{_folder}/{name}", $"{_folder}/limit", $"{rate / 10}"];
            _applications.Add(new(name, zone, new(command)));
        }
    }

    /// <summary>Each application writes until it has sent this many records.</summary>
    public void SetLimit(int records)
    {
        File.WriteAllText($"{_folder}/next", $"{records}");
        File.Move($"{_folder}/next", $"{_folder}/limit", overwrite: true);
    }

    /// <summary>Sets the limit, and waits until all have read all records. Returns their number.</summary>
    public async Task<long> FinishAsync(int limit)
    {
        SetLimit(limit);
        await UntilAsync(_applications, one => one.Now is var now && now.Limit == limit && now.Sent >= limit && now.Acked == now.Sent);
        var total = _applications.Sum(static one => one.Now.Sent);
        await UntilAsync(_applications, one => one.Now.Read == total);
        return total;
    }

    /// <summary>
    /// Each application writes further records, in rounds, so that a slow machine builds up no backlog. Returns the bytes of all.
    /// </summary>
    public async Task<double> WriteAsync(int rounds)
    {
        for (var round = 0; round < rounds; round++)
        {
            await FinishAsync(_applications[0].Now.Sent + RoundRecords);
        }

        return (double)rounds * RoundRecords * RecordBytes * _applications.Count;
    }

    /// <summary>Waits until the applications of some zones write and read records that are sent from now on.</summary>
    public async Task UntilFlowingAsync(params int[] zones)
    {
        var chosen = _applications.FindAll(one => zones.Contains(one.Zone));
        var before = chosen.ToDictionary(static one => one, static one => one.Now.Sent);
        await UntilAsync(chosen, one => one.Now.Acked > before[one] + 300);
        var acked = _applications.Sum(static one => one.Now.Acked);
        await UntilAsync(chosen, one => one.Now.Read >= acked);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_applications.Select(static one => one.Process.DisposeAsync().AsTask()));

    private Task UntilAsync(List<Application> chosen, Predicate<Application> condition) => Wait.UntilAsync(
        () =>
        {
            if (_applications.Find(static one => one.Process.HasExited) is { } ended)
            {
                Assert.Fail($"an application has failed:\n{ended}\n{region.Output}");
            }

            return Task.FromResult(chosen.TrueForAll(condition));
        },
        () => $"the applications do not continue:\n{string.Join('\n', _applications)}\n{region.Output}");

    private sealed record Application(string Name, int Zone, ServerProcess Process)
    {
        public (int Limit, int Sent, int Acked, int Read) Now
        {
            get
            {
                var words = (Process.ToString().Split('\n').LastOrDefault(IsProgress) ?? "progress -1 0 0 0").Split(' ');
                var numbers = Array.ConvertAll(words[1..], static word => int.Parse(word, CultureInfo.InvariantCulture));
                return (numbers[0], numbers[1], numbers[2], numbers[3]);
            }
        }

        public override string ToString() =>
            $"-- {Name} {Now}\n{string.Join('\n', Process.ToString().Split('\n').Where(static line => !IsProgress(line)).TakeLast(20))}";

        private static bool IsProgress(string line) => line.StartsWith("progress ", StringComparison.Ordinal);
    }
}
