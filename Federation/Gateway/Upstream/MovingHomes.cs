using System.Collections.Concurrent;
using Federation.Core.Homes;
using Hosting;

namespace Federation.Gateway.Upstream;

/// <summary>
/// The topics whose home is moving. The gateway holds writes to them until the new home accepts writes. If it answered with errors instead, clients would wait for
/// their own retry delays, which are longer than most moves. Thread-safe.
/// </summary>
internal sealed class MovingHomes : IDisposable
{
    /// <summary>
    /// How long writes are held for one step of a move. A step takes longer if a region cannot be reached or has many records to copy. Then the writes are
    /// forwarded: the old home may still accept them. If it does not, clients try again.
    /// </summary>
    private static readonly TimeSpan StepLimit = TimeSpan.FromMilliseconds(500);

    private readonly GatewayOptions _options;
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Step> _byName = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<Guid, Step> _byId = new();
    private FederationImage _seen = FederationImage.Empty;
    private volatile bool _isAny;

    public MovingHomes(GatewayOptions options)
    {
        _options = options;
        if (options.Directory is { } directory)
        {
            directory.Changed += OnLedgerChanged;
            OnLedgerChanged();
        }
    }

    public bool IsAny => _isAny;

    /// <summary>The present step of a topic's move, for which writes are held; null if there is none. Finds the topic by name or, if that is empty, by id.</summary>
    public Step? Find(string name, Guid id) =>
        (name.Length > 0 ? _byName.TryGetValue(name, out var step) : _byId.TryGetValue(id, out step)) && !step.Ended.IsCompleted ? step : null;

    /// <summary>The name on the clusters of the topic with an id; empty unless its home is moving.</summary>
    public string NameOf(Guid id) => _byId.GetValueOrDefault(id)?.Name ?? "";

    public void Dispose()
    {
        if (_options.Directory is { } directory)
        {
            directory.Changed -= OnLedgerChanged;
        }
    }

    private void OnLedgerChanged()
    {
        lock (_gate)
        {
            var (image, ended) = (_options.Directory!.Image, new List<Step>());
            if (ReferenceEquals(image.Topics, _seen.Topics))
            {
                return;
            }

            foreach (var (name, _, topic) in image.TopicsChangedSince(_seen))
            {
                var known = _byName.GetValueOrDefault(name);
                if (known?.Move == topic?.Move)
                {
                    continue;
                }

                // The next step replaces the last one at once, so that no write passes between them.
                if (topic is { Move: not null })
                {
                    Add(new(name, topic, _options.Region, _options.Clock));
                }

                if (known is not null)
                {
                    _byName.TryRemove(KeyValuePair.Create(name, known));
                    _byId.TryRemove(KeyValuePair.Create(known.Id ?? Guid.Empty, known));
                    ended.Add(known);
                }
            }

            (_seen, _isAny) = (image, !_byName.IsEmpty);
            ended.ForEach(static step => step.End());
        }
    }

    private void Add(Step step)
    {
        _byName[step.Name] = step;
        if (step.Id is { } id)
        {
            _byId[id] = step;
        }
    }

    /// <summary>One step of a topic's move.</summary>
    internal sealed class Step
    {
        private readonly TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <param name="name">The topic's name on the clusters.</param>
        public Step(string name, FederatedTopic topic, Kernel.Ids.RegionId region, Clock clock)
        {
            (Name, Id, NextId, Move) = (name, topic.IdIn(region), topic.IdIn(topic.Move!.To), topic.Move);

            // While the move waits for transactions, the old home accepts writes.
            Ended = Move.AwaitedTransaction is null ? Task.WhenAny(_end.Task, Task.Delay(StepLimit, clock.Provider)) : Task.CompletedTask;
        }

        public string Name { get; }

        /// <summary>The topic's id in the gateway's region.</summary>
        public Guid? Id { get; }

        /// <summary>Its id at the new home.</summary>
        public Guid? NextId { get; }

        public TopicMove Move { get; }

        /// <summary>Completes when the step has ended, or when it takes too long.</summary>
        public Task Ended { get; }

        public void End() => _end.TrySetResult();
    }
}
