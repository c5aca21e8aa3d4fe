using System.Threading.Channels;
using Federation.Bridge.Reading;
using Federation.Bridge.Sessions;
using Federation.Bridge.Sharing;
using Federation.Bridge.Writing;
using Grpc.Core;
using Kernel;
using Microsoft.AspNetCore.Http.Features;
using Protocol.Contracts.Records;

namespace Federation.Bridge.Rpc;

/// <summary>The methods of records.proto. <see cref="GrpcServer"/> has signed the caller in.</summary>
[BindServiceMethod(typeof(MessageLimits), nameof(MessageLimits.BindService))]
internal sealed class RecordsApi(BridgeServices services) : RecordService.RecordServiceBase
{
    private static readonly TimeSpan KeepAlive = TimeSpan.FromSeconds(15);

    public override async Task<ProduceResponse> Produce(ProduceRequest request, ServerCallContext context)
    {
        ProduceResponse? response = null;
        await ServeAsync(context, async session =>
        {
            var records = GrpcMessages.TakeRecords(request);
            var (memory, objectBytes) = (session.NewAllowance(), records.Sum(static record => record.ObjectBytes));

            // The library sends the answer after this method has returned.
            context.GetHttpContext().Response.RegisterForDispose(memory);
            BodyOf(context).ReleaseMessage();

            // A call that waited would keep its records in memory without counting them.
            memory.Grow((records.Sum(static record => record.SizeBytes) * Allowance.CopiesOfRequest) + objectBytes);
            var write = await session.Writers.WriteAsync(request.Topic, records, GrpcMessages.KeyOf(request), context.CancellationToken).ConfigureAwait(false);
            memory.Count(objectBytes);
            if (NeedsWarning(session, request))
            {
                Warn(context);
            }

            response = write.Failure() is { } failure ? throw new ProblemException(failure) : GrpcMessages.ResponseOf(write, null);
        }).ConfigureAwait(false);
        return response!;
    }

    public override Task ProduceStream(IAsyncStreamReader<ProduceRequest> requestStream, IServerStreamWriter<ProduceResponse> responseStream, ServerCallContext context) =>
        ServeAsync(context, session =>
        {
            var writes = new WriteStream<bool>(session, creates: true, isPatient: true);
            return writes.RunAsync(AddAllAsync, AnswerAsync, context.CancellationToken);

            async Task AddAllAsync(CancellationToken cancel)
            {
                while (await requestStream.MoveNext(cancel).ConfigureAwait(false))
                {
                    var request = requestStream.Current;
                    BodyOf(context).ReleaseMessage();
                    await writes.AddAsync(request.Topic, GrpcMessages.TakeRecords(request),
                        GrpcMessages.KeyOf(request), note: NeedsWarning(session, request), cancel).ConfigureAwait(false);
                }
            }

            ValueTask AnswerAsync(bool needsWarning, Write? write, Problem? refusal)
            {
                if (needsWarning && write is not null)
                {
                    Warn(context);
                }

                return new(SendAsync(responseStream, GrpcMessages.ResponseOf(write, refusal ?? write!.Failure()), context));
            }
        });

    public override Task Read(ReadRequest request, IServerStreamWriter<ReadResponse> responseStream, ServerCallContext context) => ServeAsync(context, async session =>
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, services.Stopping);
        BodyOf(context).ReleaseMessage();
        var reader = await TopicReader.OpenAsync(session, GrpcMessages.OptionsOf(request), ended.Token).ConfigureAwait(false);
        await SendAsync(responseStream, new() { Cursor = reader.TextOf(reader.Cursor) }, context).ConfigureAwait(false);
        for (var left = request.Limit > 0 ? request.Limit : long.MaxValue; left > 0 && !reader.Cursor.IsDone;)
        {
            using var page = await reader.ReadAsync((int)Math.Min(left, Limits.MaxBridgeRecords), KeepAlive, ended.Token).ConfigureAwait(false);
            left -= page.Records.Count;
            var response = new ReadResponse { Records = { page.Records.Select(static record => GrpcMessages.RecordOf(record, deliveryCount: 0)) }, Cursor = reader.TextOf(reader.Cursor) };
            await SendAsync(responseStream, response, context).ConfigureAwait(false);
            response.Records.Clear();
        }
    });

    public override Task Consume(IAsyncStreamReader<ConsumeRequest> requestStream, IServerStreamWriter<ConsumeResponse> responseStream, ServerCallContext context) =>
        ServeAsync(context, async session =>
        {
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, services.Stopping);
            var options = GrpcMessages.OptionsOf(await requestStream.MoveNext(ended.Token).ConfigureAwait(false) ? requestStream.Current.Subscription : null);
            var acks = Channel.CreateBounded<Ack>(new BoundedChannelOptions(Limits.MaxBridgeRecords) { SingleReader = true, SingleWriter = true });
            var receiving = ReceiveAsync(requestStream, BodyOf(context), acks.Writer, ended.Token);
            try
            {
                await new ShareConsumer(session, options, acks.Reader, update => SendAsync(responseStream, GrpcMessages.ResponseOf(update), context)).RunAsync(ended.Token).ConfigureAwait(false);
            }
            finally
            {
                await ended.CancelAsync().ConfigureAwait(false);
                await receiving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await receiving.ConfigureAwait(false);
        });

    private static CountedBody BodyOf(ServerCallContext context) => context.GetHttpContext().Features.GetRequiredFeature<CountedBody>();

    private static bool NeedsWarning(Session session, ProduceRequest request) =>
        KeyWarning.Applies(session.Services.Options, session.Tenant, request.Topic, GrpcMessages.KeyOf(request));

    /// <summary>A stream may stay open for days, so the warning is a trailer only if it is too late for a header.</summary>
    private static void Warn(ServerCallContext context)
    {
        var response = context.GetHttpContext().Response;
        if (!response.HasStarted)
        {
            response.Headers[KeyWarning.Header] = KeyWarning.Text;
        }
        else if (!response.Headers.ContainsKey(KeyWarning.Header) && context.ResponseTrailers.Get(KeyWarning.Header) is null)
        {
            context.ResponseTrailers.Add(KeyWarning.Header, KeyWarning.Text);
        }
    }

    /// <summary>Passes on the acknowledgements of the present request and of all further ones.</summary>
    private static async Task ReceiveAsync(
        IAsyncStreamReader<ConsumeRequest> requests, CountedBody body, ChannelWriter<Ack> acks, CancellationToken cancel)
    {
        try
        {
            while (true)
            {
                foreach (var acknowledgement in requests.Current.Acknowledgements)
                {
                    await acks.WriteAsync(GrpcMessages.AckOf(acknowledgement), cancel).ConfigureAwait(false);
                }

                requests.Current.Acknowledgements.Clear();
                body.ReleaseMessage();
                if (!await requests.MoveNext(cancel).ConfigureAwait(false))
                {
                    return;
                }

                if (requests.Current.Subscription is not null)
                {
                    throw ProblemKind.Invalid.Error("only the first request may have a subscription");
                }
            }
        }
        finally
        {
            acks.Complete();
        }
    }

    private async Task SendAsync<T>(IServerStreamWriter<T> stream, T message, ServerCallContext context)
    {
        var sending = stream.WriteAsync(message);
        using var late = sending.IsCompleted ? null : new SendLimit(context.GetHttpContext(), services.Options);
        await sending.ConfigureAwait(false);
    }

    private async Task ServeAsync(ServerCallContext context, Func<Session, Task> serve)
    {
        Problem? problem = null;
        try
        {
            await serve(context.GetHttpContext().Features.GetRequiredFeature<Session>()).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (RpcException or IOException) && !context.CancellationToken.IsCancellationRequested)
        {
            throw GrpcErrors.Of(problem = services.ProblemOf(e));
        }
        finally
        {
            services.Metrics.Answered(Caller.Grpc, problem);
        }
    }
}
