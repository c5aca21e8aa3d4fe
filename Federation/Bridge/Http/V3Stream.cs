using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Federation.Bridge.Writing;
using Kernel;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Federation.Bridge.Http;

/// <summary>One record of the API v3, or many that follow each other. Each gets its report, in their order, while the request is still open. One for each request.</summary>
internal sealed class V3Stream(HttpCall call, V3Records records, Sessions.Allowance reportMemory)
{
    /// <summary>Reports wait until there are this many bytes, or until no further one is ready. So the status can show a failure of the first ones.</summary>
    private const int MaxUnsentBytes = 1024 * 1024;

    private readonly WriteStream<V3Note> _writes = new(call.Session, creates: false, isPatient: call.Context.Request.ContentLength is null);
    private readonly ArrayBufferWriter<byte> _reports = new();
    private readonly string? _key = call.IdempotencyKey;
    private Problem? _failure;
    private long _count;

    public static async Task ServeAsync(HttpCall call)
    {
        var records = await V3Records.OpenAsync(call).ConfigureAwait(false);
        Write.CheckKey(call.IdempotencyKey);
        await records.WriterAsync(highestPartition: 0).ConfigureAwait(false);
        call.WarnAboutKey();
        using var whole = RequestBody.IsCompressed(call) ? await RequestBody.ReadAsync(call).ConfigureAwait(false) : null;
        if (whole is null)
        {
            // Each record has a limit instead of the body, and a stream may be quiet for some time.
            call.Context.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize = null;
            if (call.Context.Request.ContentLength is null)
            {
                call.Context.Features.Get<IHttpMinRequestBodyDataRateFeature>()!.MinDataRate = null;
            }
        }

        using var reportMemory = call.Session.NewAllowance();
        await new V3Stream(call, records, reportMemory)
            .RunAsync(whole is null ? call.Context.Request.BodyReader : PipeReader.Create(new ReadOnlySequence<byte>(whole.Bytes)))
            .ConfigureAwait(false);
    }

    private async Task RunAsync(PipeReader body)
    {
        await _writes.RunAsync(cancel => AddAllAsync(body, cancel), ReportAsync, call.Aborted).ConfigureAwait(false);
        if (_reports.WrittenCount == 0 && !call.HasBegun)
        {
            throw ProblemKind.Invalid.Error("the body is empty", 42206);
        }

        await SendAsync().ConfigureAwait(false);
    }

    private async Task AddAllAsync(PipeReader body, CancellationToken cancel)
    {
        var idle = TimeSpan.FromMilliseconds(Limits.ConnectionMaxIdleMs);
        var splitter = new JsonSplitter();
        using var record = new RequestBody(call.Session.NewAllowance());
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            for (var isCompleted = false; !isCompleted;)
            {
                silence.CancelAfter(idle);
                var read = await body.ReadAsync(silence.Token).ConfigureAwait(false);
                try
                {
                    foreach (var segment in read.Buffer)
                    {
                        await AddAsync(segment, splitter, record, cancel).ConfigureAwait(false);
                    }
                }
                finally
                {
                    body.AdvanceTo(read.Buffer.End);
                }

                isCompleted = read.IsCompleted;
            }

            if (splitter.IsInObject)
            {
                throw ProblemKind.Invalid.Error("the body ends within this record");
            }
        }
        catch (Exception e) when (e is ProblemException or BadHttpRequestException or OperationCanceledException && !call.Aborted.IsCancellationRequested)
        {
            var problem = e is BadHttpRequestException bad ? RequestBody.ProblemOf(bad)
                : e is OperationCanceledException && !cancel.IsCancellationRequested
                    ? ProblemKind.Invalid.Because($"no record has arrived for {idle.TotalMinutes} minutes") with { Code = StatusCodes.Status408RequestTimeout }
                : call.Services.ProblemOf(e);
            await _writes.RefuseAsync(problem, new(), call.Aborted).ConfigureAwait(false);
        }
    }

    private async ValueTask AddAsync(ReadOnlyMemory<byte> bytes, JsonSplitter splitter, RequestBody record, CancellationToken cancel)
    {
        while (!bytes.IsEmpty)
        {
            var (start, end) = splitter.Take(bytes.Span);
            await record.AppendAsync(bytes[start..end], cancel).ConfigureAwait(false);
            bytes = bytes[end..];
            if (splitter.IsInObject || record.Bytes.IsEmpty)
            {
                continue;
            }

            if (call.Conversions.Budget.IsUsedUp)
            {
                await call.Conversions.RenewAsync(cancel).ConfigureAwait(false);
            }

            // Each record of a stream is a request of its own.
            var key = _key is null ? null : Write.KeyOfPart(_key, _count);
            _count++;
            (OutgoingRecord Record, V3Note Note) read;
            try
            {
                using var document = await call.ParseAsync(record.Bytes, recordDepth: 0).ConfigureAwait(false);
                read = await records.ReadAsync(document.Root).ConfigureAwait(false);
            }
            catch (ProblemException e)
            {
                await _writes.RefuseAsync(e.Problem, new(), cancel).ConfigureAwait(false);
                continue;
            }
            finally
            {
                record.Dispose();
            }

            await _writes.AddAsync(call.Topic, [read.Record], key, read.Note, cancel).ConfigureAwait(false);
        }
    }

    private ValueTask ReportAsync(V3Note note, Write? write, Problem? refusal)
    {
        var result = write?.Results[0] ?? new(-1, -1, -1, refusal);
        _failure ??= result.Problem is { IsRetriable: true } || result.Problem?.Kind == ProblemKind.KeyReused ? result.Problem : null;
        using (var json = new Utf8JsonWriter(_reports, Answers.Style))
        {
            records.WriteReport(json, note, result);
        }

        _reports.Write("\r\n"u8);

        var isFull = _reports.WrittenCount >= MaxUnsentBytes || !reportMemory.TryGrow(2L * _reports.Capacity);

        // A client that has named the length of its body does not wait for reports before it sends the rest.
        return isFull || (call.Context.Request.ContentLength is null && !_writes.HasOutcome) ? SendAsync() : default;
    }

    private ValueTask SendAsync()
    {
        if (!call.HasBegun)
        {
            call.Begin(_failure).Dispose();
        }

        call.Context.Response.BodyWriter.Write(_reports.WrittenSpan);
        _reports.ResetWrittenCount();
        return call.FlushAsync();
    }
}
