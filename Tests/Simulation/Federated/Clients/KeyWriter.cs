using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>
/// Rotates an encryption key in any region. No version names two keys (N1), and all regions keep the keys that a client has seen (N2).
/// </summary>
/// <param name="call">Sends a GET, or a POST with a body, to a region's registry.</param>
internal sealed class KeyWriter(World world, Func<string, string, HttpContent?, Task<(HttpStatusCode? Status, JsonNode? Answer)>> call)
{
    private const string Keks = "dek-registry/v1/keks";
    private const string Dek = Keks + "/k/deks/s";

    // Since the last audit. IsEverywhere: no region was given up, so all regions had the key.
    private readonly List<(int Version, string Material, bool IsEverywhere)> _seen = [];
    private int _attempts;

    private bool HasAllRegions => world.Ledger.Topics.Values.All(static topic => topic.Cuts.IsEmpty && topic.Move is null);

    /// <summary>Like a serializer, it chooses the version after the latest one that the region shows.</summary>
    public async Task RotateAsync(string region)
    {
        var hadAllRegions = HasAllRegions;
        var (status, latest) = await call(region, $"{Dek}/versions/-1", null);
        if (status != HttpStatusCode.OK)
        {
            await call(region, Keks, JsonContent.Create(new JsonObject { ["name"] = "k", ["kmsType"] = "local-kms", ["kmsKeyId"] = "id" }));
        }

        var (version, material) = (((int?)latest?["version"] ?? 0) + 1, $"{++_attempts:D8}");
        var body = JsonContent.Create(new JsonObject { ["version"] = version, ["encryptedKeyMaterial"] = material });
        var (_, created) = await call(region, Dek, body);
        Story.Detail($"key {version} in {region}: {created?.ToJsonString()}");
        See(latest, isEverywhere: false);
        See(created, hadAllRegions && HasAllRegions);
    }

    public async Task RequireAsync(Round round)
    {
        // A ledger from a backup has lost the newest fingerprints.
        var mayRepeat = round.Has(Fault.OldLedger);
        var mayLose = round.LosesDisks || round.Has(Fault.OldDisks) || round.Has(Fault.OldDiskOfOne);
        foreach (var same in _seen.GroupBy(static key => key.Version).Where(_ => !mayRepeat).ToList())
        {
            var material = same.First().Material;
            Rules.Require("N1", same.All(key => key.Material == material), $"two keys have the version {same.Key}");
            var mayBeMissing = mayLose || !same.Any(static key => key.IsEverywhere);
            await World.EventuallyAsync("N2", async () =>
            {
                var answers = await Task.WhenAll(world.Plan.Regions.Select(region => call(region, $"{Dek}/versions/{same.Key}", null)));
                var isRight = answers.All(one => (string?)one.Answer?["encryptedKeyMaterial"] == material
                    || (mayBeMissing && (int?)one.Answer?["error_code"] == 50001));
                return isRight ? null : $"key {same.Key} is {material}, but the registries have {string.Join(", ", answers)}";
            });
        }

        _seen.Clear();
    }

    private void See(JsonNode? answer, bool isEverywhere)
    {
        if ((string?)answer?["encryptedKeyMaterial"] is { } material)
        {
            _seen.Add(((int)answer!["version"]!, material, isEverywhere));
        }
    }
}
