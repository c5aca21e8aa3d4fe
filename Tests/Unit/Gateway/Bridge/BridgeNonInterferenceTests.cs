using Kernel.Machines;

namespace Tests.Unit.Bridge;

/// <summary>
/// Two tenants send the same random requests over HTTP and gRPC. The first one is alone with its names. Beside the second one, a neighbour uses the same topics, idempotency
/// keys, subjects and groups, and tries its cursors and its cluster. The answers must be equal, and contain no data of the other tenant. TRACES sets the number of traces
/// (default 1), SEED repeats a run.
/// </summary>
[Collection(nameof(BridgeWorld))]
public sealed class BridgeNonInterferenceTests(BridgeWorld world, ITestOutputHelper output)
{
    private const int Steps = 60;
    private const string Own = "ownvalue";
    private const string Foreign = "neighbour";

    [Fact]
    public async Task Another_tenant_changes_nothing_and_is_never_seen()
    {
        var traces = TestSettings.Number("TRACES", 1);
        var first = (ulong)RandomSeed.Choose(usual: 1, $"TRACES={traces}");
        var (all, served) = (0, 0);
        for (var seed = first; seed < first + (ulong)traces; seed++)
        {
            var names = world.NewName("trace");
            var expected = await TraceAsync(await TenantTrace.CreateAsync(world, names, Own, new Prng(seed)), static () => Task.CompletedTask);
            var watched = await TenantTrace.CreateAsync(world, names, Own, new Prng(seed));
            var neighbour = await TenantTrace.CreateAsync(world, names, Foreign, new Prng(seed + 1_000_000), hasExtraTopic: true);
            var seen = await TraceAsync(watched, async () =>
            {
                Assert.DoesNotContain(Own, await neighbour.StepAsync(), StringComparison.Ordinal);
                Assert.DoesNotContain(Own, await neighbour.IntrudeAsync(watched), StringComparison.Ordinal);
            });
            foreach (var (step, (alone, beside)) in expected.Zip(seen).Index())
            {
                Assert.True(alone == beside, $"SEED={seed} step {step}: alone\n{alone}\nbeside another tenant\n{beside}");
                Assert.False(beside.Contains(Foreign, StringComparison.Ordinal) || beside.Contains(neighbour.Tenant, StringComparison.Ordinal), beside);
            }

            (all, served) = (all + seen.Count, served + seen.Count(static answer => !answer.Contains("reason", StringComparison.Ordinal)));
        }

        output.WriteLine($"{all} equal answers, of which {served} have no error");
        Assert.True(served > all / 2, $"only {served} of {all} answers have no error");
    }

    private static async Task<List<string>> TraceAsync(TenantTrace tenant, Func<Task> beside)
    {
        var answers = new List<string>();
        for (var step = 0; step < Steps; step++)
        {
            var other = beside();
            answers.Add(await tenant.StepAsync());
            await other;
        }

        return answers;
    }
}
