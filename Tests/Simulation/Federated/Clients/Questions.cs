using Protocol.Transport;

namespace Tests.Simulation.Federated.Clients;

internal static class Questions
{
    /// <summary>Makes requests that a region has to serve once the faults are over (N6).</summary>
    public static async Task<T> AskAsync<T>(
        this World world, string region, string purpose, Func<KafkaClient, Task<T>> ask, BrokerAccess? access = null)
    {
        var port = access is null ? MachineConfig.GatewayPort : MachineConfig.SignInPort;
        using var client = new KafkaClient(world, region) { Access = access, Server = (world.ControlOf(region), port) };
        T answer = default!;
        await World.EventuallyAsync("N6", async () =>
        {
            try
            {
                answer = await ask(client);
                return null;
            }
            catch (RequestFailedException e)
            {
                return $"a client in {region} cannot {purpose}: {e.Message}";
            }
        });
        return answer;
    }

    public static Task<List<Stored>> ReadAsync(this World world, string region, string topic, bool isCommitted) =>
        world.AskAsync(region, $"read {topic}", client => client.ReadAllAsync(topic, isCommitted));
}
