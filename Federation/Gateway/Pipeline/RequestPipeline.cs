using Federation.Gateway.Connections;
using Federation.Gateway.Steering;
using Protocol.Transport;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// A step that every request passes. It answers the request itself, or passes it to the next step. Stateless. Requests reach the brokers in their order, so a step may wait only
/// if later requests of the connection wait too. Throws what <see cref="Apis.IGatewayApi.ServeAsync"/> throws.
/// </summary>
internal interface IRequestStep
{
    ValueTask<Answer> RunAsync(GatewayRequest r);
}

/// <summary>
/// The steps of a request, whether its client speaks the Kafka protocol, HTTP or gRPC. The client has signed in before (<see cref="SignInConnection"/>). The last step is the
/// request's API, which translates its names (<see cref="RequestNames"/>) and routes it (<see cref="RequestRoutes"/>).
/// </summary>
internal static class RequestPipeline
{
    public static IRequestStep First { get; } = new MemoryStep(new QuotaStep(new AwayStep(new LongMetadataStep(new LookUpStep(
        new AclStep(new PolicyStep(new PaceStep(new LeaveStep(
            new ApplicationStep(new RegistryStartStep(new MoveStep(new ApiStep()))))))))))));

    private sealed class ApiStep : IRequestStep
    {
        public ValueTask<Answer> RunAsync(GatewayRequest r) => r.Api.ServeAsync(r);
    }
}
