using Grpc.Core;
using Grpc.Health.V1;
using Protocol.Contracts.Records;
using ServingStatus = Grpc.Health.V1.HealthCheckResponse.Types.ServingStatus;

namespace Federation.Bridge.Rpc;

/// <summary>gRPC's health checks, for the server and for the record service. Both are serving while the gateway reaches its cluster and is not stopping.</summary>
internal sealed class HealthApi(BridgeServices services) : Health.HealthBase
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(1);

    public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) => StatusOf(request) is var status and not ServingStatus.ServiceUnknown
        ? Task.FromResult(new HealthCheckResponse { Status = status })
        : throw GrpcErrors.Of(ProblemKind.NotFound.Because($"there is no service {Problem.Quote(request.Service)}"));

    public override async Task Watch(HealthCheckRequest request, IServerStreamWriter<HealthCheckResponse> responseStream, ServerCallContext context)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, services.Stopping);
        for (ServingStatus? last = null; !context.CancellationToken.IsCancellationRequested;)
        {
            var isLast = services.Stopping.IsCancellationRequested;
            if (StatusOf(request) is var status && status != last)
            {
                last = status;
                await responseStream.WriteAsync(new() { Status = status }).ConfigureAwait(false);
            }

            if (isLast)
            {
                return;
            }

            await Task.Delay(WatchInterval, services.Options.Clock.Provider, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private ServingStatus StatusOf(HealthCheckRequest request) => request.Service.Length > 0 && request.Service != RecordService.Descriptor.FullName ? ServingStatus.ServiceUnknown
        : services.Options.IsReady() && !services.Stopping.IsCancellationRequested ? ServingStatus.Serving
        : ServingStatus.NotServing;
}
