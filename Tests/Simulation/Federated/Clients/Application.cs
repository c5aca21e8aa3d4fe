using Kernel.Machines;
using Tests.Simulation.Federated.Following;

namespace Tests.Simulation.Federated.Clients;

/// <summary>A client that repeats one step, and starts again after a request has failed.</summary>
internal abstract class Application(World world)
{
    private KafkaClient? _client;

    /// <summary>Set if it goes where the gateways send it, instead of choosing its region.</summary>
    public Followers? Followers { get; init; }

    /// <summary>Whether it belongs to the tenant that reads shared topics.</summary>
    public bool IsOfReader { get; init; }

    /// <summary>Its own stream.</summary>
    public Prng Random => field ??= world.RandomOf($"{GetType().Name} {Subject} {IsOfReader}");

    protected World World => world;

    /// <summary>Tells it from the other applications of its type.</summary>
    protected virtual string Subject => "";

    /// <inheritdoc cref="KafkaClient.Software"/>
    protected virtual string? Software => null;

    /// <summary>Returns why the step has failed; null if it has not.</summary>
    public async Task<string?> TryStepAsync()
    {
        _client ??= Followers?.Connect(KafkaClient.DefaultDeliveryTimeoutMs);
        var region = Followers?.Seed ?? ChooseRegion(_client?.Region);
        if (region != _client?.Region)
        {
            _client?.Dispose();
            var gateway = Random.Pick(world.GatewaysOf(region));
            var (access, port) = IsOfReader ? (world.ReaderAccess, MachineConfig.SignInPort) : (null, MachineConfig.GatewayPort);
            _client = new(world, region) { Software = Software, Server = (gateway, port), Zone = gateway.Zone, Access = access };
            Restart();
        }

        try
        {
            await StepAsync(_client!);
            return null;
        }
        catch (RequestFailedException e)
        {
            Check(e);
            if (!KeepsSession(e))
            {
                Restart();
            }

            return $"{GetType().Name} {(Followers is null ? "in" : "that follows from")} {region}: {e.Message}";
        }
    }

    /// <param name="present">Where it runs now; null at first.</param>
    protected abstract string ChooseRegion(string? present);

    protected abstract Task StepAsync(KafkaClient client);

    protected abstract void Restart();

    /// <summary>Throws if a failure breaks a rule.</summary>
    protected virtual void Check(RequestFailedException failure)
    {
    }

    protected virtual bool KeepsSession(RequestFailedException failure) => false;

    /// <summary>Stays in a region as long as that has the topic.</summary>
    protected string AnyRegionOf(TopicPlan topic, string? present) =>
        present is not null && world.RegionsOf(topic).Contains(present) ? present : Random.Pick(world.RegionsOf(topic));
}
