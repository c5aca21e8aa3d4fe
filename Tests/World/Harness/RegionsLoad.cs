namespace Tests.World.Harness;

/// <summary>A topic to which producers write.</summary>
/// <param name="Writers">The region whose gateway the producers use.</param>
/// <param name="Regions">The regions that have the topic, its home first.</param>
internal sealed record LoadedTopic(string Name, string Writers, IReadOnlyList<string> Regions)
{
    public string Home => Regions[0];
}

/// <summary>
/// The load of a federation: a <see cref="CheckedLoad"/> for each topic, and in each region a <see cref="TopicReader"/> for all its topics. At the end, no
/// acknowledged record may be lost, duplicated or reordered in any region.
/// </summary>
internal sealed class RegionsLoad : IAsyncDisposable
{
    public const int Partitions = 3;
    private const int PerSecond = 100;

    // Each batch is synced in every region and read in every region. With a batch for each record, this load takes both processors.
    private static readonly int LingerMs = TestSettings.Number("LINGER_MS", 200);
    private readonly IReadOnlyList<LoadedTopic> _topics;
    private readonly Func<string, string> _gateway;
    private readonly Dictionary<string, CheckedLoad> _writers;
    private readonly Dictionary<string, TopicReader> _readers;

    /// <param name="topics">They must exist in their regions, with <see cref="Partitions"/> partitions.</param>
    /// <param name="gateway">Where a region's Kafka clients connect.</param>
    public RegionsLoad(IReadOnlyList<LoadedTopic> topics, Func<string, string> gateway)
    {
        (_topics, _gateway) = (topics, gateway);
        _writers = topics.ToDictionary(
            topic => topic.Name, topic => new CheckedLoad(gateway(topic.Writers), topic.Name, Partitions, PerSecond, LingerMs, new()));
        _readers = topics.SelectMany(topic => topic.Regions).Distinct().ToDictionary(
            region => region, region => new TopicReader(gateway(region), [.. topics.Where(topic => topic.Regions.Contains(region)).Select(topic => topic.Name)], Partitions));
    }

    /// <summary>
    /// Waits until the load continues in regions that can reach each other: producers get acknowledgements, and the readers in every region that has the topic get new
    /// records of it. Topics whose producers or home are in another region are left out.
    /// </summary>
    public async Task ContinuesAsync(IReadOnlyList<string> regions, Func<string> otherwise)
    {
        foreach (var topic in _topics.Where(topic => regions.Contains(topic.Writers) && regions.Contains(topic.Home)))
        {
            await _writers[topic.Name].ContinuesAsync(otherwise);
            await Task.WhenAll(topic.Regions.Where(region => regions.Contains(region)).Select(region => _readers[region].ContinuesAsync(topic.Name, otherwise)));
        }
    }

    /// <summary>
    /// Ends the load, and compares the records of each topic in all its regions with each other and with the acknowledgements. No reader may have seen a gap.
    /// </summary>
    public async Task CheckAsync()
    {
        await Task.WhenAll(_topics.Select(topic => Task.Run(() => _writers[topic.Name].CheckAsync([.. topic.Regions.Select(_gateway)]))));
        foreach (var reader in _readers.Values)
        {
            reader.Check();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_writers.Values.Select(writer => writer.DisposeAsync().AsTask()).Concat(_readers.Values.Select(reader => reader.DisposeAsync().AsTask())));
    }
}
