using System.Text;
using Loadtests.Registry;

namespace Tests.Unit.Load;

public sealed class RegistryWorkloadTests
{
    /// <summary>If all connections asked for the same schemas at the same time, most answers would come from the registry's cache.</summary>
    [Fact]
    public async Task Connections_ask_for_different_schemas()
    {
        const int Schemas = 1000;
        var workloads = RegistryBenchCommand.Workloads(new RegistryBenchOptions { Connections = 2 }, Schemas, [.. Enumerable.Range(1, Schemas)]);
        var next = workloads.Single(static workload => workload.What == "schema by id").Next!;

        // As in the bench, each connection has a thread of its own.
        var requests = await Task.WhenAll(Enumerable.Range(0, 2).Select(connection => Task.Factory.StartNew(
            () => Enumerable.Range(0, 20).Select(i => Encoding.UTF8.GetString(next(connection, i))).ToList(), TaskCreationOptions.LongRunning)));
        Assert.NotEqual(requests[0], requests[1]);
    }
}
