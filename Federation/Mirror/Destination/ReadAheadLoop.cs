using System.Collections.Concurrent;
using Federation.Core.LogCopies;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Mirror.Destination;

/// <summary>Runs the <see cref="ReadAheadMachine"/> of one route, and owns its stream. Thread-safe.</summary>
internal sealed class ReadAheadLoop : IDisposable
{
    private readonly ConcurrentDictionary<LogRange, TaskCompletionSource<byte[]?>> _waiting = new();
    private readonly ReactorLoop<MirrorInput, MirrorEffect> _loop;
    private readonly RouteStreams _streams;
    private readonly ILogger _logger;
    private readonly LinkEnd _source;

    public ReadAheadLoop(MirrorOptions options, LinkRoute route)
    {
        (_logger, _source) = (options.Logger, route.Source);
        _loop = new(new ReadAheadMachine(options.Settings), options.Clock, new MirrorInput.DeadlineReached(), Perform, Drop, Fail);
        _streams = new(options, route, transactions: null, _loop.Post);
    }

    public Task<byte[]?> ReadAsync(LinkRead read)
    {
        var answer = _waiting[read.Range] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(new MirrorInput.ReadAsked(read));
        return answer.Task;
    }

    /// <summary>Answers all present and later reads with null.</summary>
    public void Dispose()
    {
        _loop.Dispose();
        _streams.Dispose();
        _waiting.Keys.ToList().ForEach(range => Answer(range, null));
    }

    private void Answer(LogRange range, byte[]? batches)
    {
        _waiting.TryRemove(range, out var answer);
        answer?.SetResult(batches);
    }

    private void Perform(MirrorEffect effect)
    {
        switch (effect)
        {
            case MirrorEffect.AnswerRead answer:
                Answer(answer.Range, answer.Batches);
                break;
            case MirrorEffect.Log log:
                _logger.LogWarning("records of {Source} are read without its link for now, which is slower: {Reason}", _source, log.Text);
                break;
            default:
                _streams.Perform(effect);
                break;
        }
    }

    private void Drop(MirrorInput input)
    {
        (input as MirrorInput.BatchesPushed)?.Payload.Dispose();
        if (input is MirrorInput.ReadAsked asked)
        {
            Answer(asked.Read.Range, null);
        }
    }

    private void Fail(Exception e)
    {
        _logger.LogError(e, "records of {Source} are read without its link until this process restarts", _source);
        Dispose();
    }
}
