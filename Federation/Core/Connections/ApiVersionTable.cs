using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Connections;

/// <summary>
/// Which versions of which APIs a gateway serves: those that it knows (<see cref="ServedApis"/>) and every broker behind it serves too.
/// ApiVersions is the gateway's own. Immutable; swapped whole when the brokers change.
/// </summary>
public sealed class ApiVersionTable
{
    // Kafka advertises Produce from 0 though it serves it from 3: librdkafka before 2.12 looks at version 0 to see whether it may compress.
    private const short ProduceShownFrom = 0;
    private const short ProduceServedFrom = 3;

    /// <summary>The feature with which clients learn that they may use the second version of transactions (KIP-890).</summary>
    public const string TransactionFeature = "transaction.version";

    /// <summary>The highest level of <see cref="TransactionFeature"/> whose requests the gateway serves.</summary>
    public const short MaxTransactionVersion = 2;

    /// <summary>The features whose requests the gateway serves, with their highest levels.</summary>
    private static readonly (string Name, short MaxLevel)[] ServedFeatures =
        [("group.version", 1), ("share.version", 1), (TransactionFeature, MaxTransactionVersion)];

    private readonly VersionRange[] _served = new VersionRange[128];
    private short[] _levels = new short[ServedFeatures.Length];

    private ApiVersionTable()
    {
    }

    /// <summary>What the gateway could serve in front of a broker that serves everything.</summary>
    public static ApiVersionTable Known { get; } = OfKnown();

    /// <summary>The lowest level of <see cref="TransactionFeature"/> that the brokers report; 0 if one reports none.</summary>
    public short TransactionVersion => _levels[^1];

    /// <summary>The served features that all brokers have finalized, each with the lowest of their levels.</summary>
    internal IEnumerable<(string Name, short MaxLevel, short Level)> Features =>
        ServedFeatures.Zip(_levels, static (feature, level) => (feature.Name, feature.MaxLevel, level)).Where(static f => f.level > 0);

    /// <summary>The part of this table that a broker with this answer to ApiVersions serves too.</summary>
    public ApiVersionTable Intersect(ApiVersionsResponse broker)
    {
        var table = Intersect(broker.ApiKeys);
        foreach (var (at, served) in ServedFeatures.Index())
        {
            var level = broker.FinalizedFeatures.Find(feature => feature.Name == served.Name)?.MaxVersionLevel ?? 0;
            table._levels[at] = broker.FinalizedFeaturesEpoch < 0 ? (short)0 : Math.Clamp(level, (short)0, _levels[at]);
        }

        return table;
    }

    /// <summary>The part of this table that a broker with these ranges and without features serves too.</summary>
    public ApiVersionTable Intersect(IReadOnlyList<ApiVersionsResponse.ApiVersion> broker)
    {
        var table = new ApiVersionTable();
        Array.Fill(table._served, VersionRange.None);
        foreach (var range in broker)
        {
            if ((uint)range.ApiKey < (uint)_served.Length)
            {
                table._served[range.ApiKey] = _served[range.ApiKey].Intersect(new(range.MinVersion, range.MaxVersion));
            }
        }

        foreach (var api in ServedApis.All.Where(static api => api.IsOwn))
        {
            table._served[(int)api.Key] = _served[(int)api.Key];
        }

        return table;
    }

    /// <summary>The part of this table that another one has too.</summary>
    public ApiVersionTable Intersect(ApiVersionTable other)
    {
        var table = new ApiVersionTable { _levels = [.. _levels.Zip(other._levels, Math.Min)] };
        for (var key = 0; key < _served.Length; key++)
        {
            table._served[key] = _served[key].Intersect(other._served[key]);
        }

        return table;
    }

    /// <summary>Whether requests of this key and version are served.</summary>
    public bool Serves(short key, short version) => (uint)key < (uint)_served.Length && _served[key].Contains(version);

    /// <summary>The table as clients are shown it, by rising key.</summary>
    /// <param name="signsIn">Whether to include the SASL APIs, which the gateway serves itself.</param>
    public List<ApiVersionsResponse.ApiVersion> Shown(bool signsIn = false)
    {
        var shown = new List<ApiVersionsResponse.ApiVersion>();
        foreach (var (key, _) in ServedApis.All)
        {
            var range = _served[(int)key];
            if (range.Max >= range.Min)
            {
                var from = key == ApiKey.Produce ? ProduceShownFrom : range.Min;
                shown.Add(new() { ApiKey = (short)key, MinVersion = from, MaxVersion = range.Max });
            }
        }

        if (signsIn)
        {
            shown.Add(RangeOf(ApiKey.SaslHandshake, SaslHandshakeRequest.Versions));
            shown.Add(RangeOf(ApiKey.SaslAuthenticate, SaslAuthenticateRequest.Versions));
            shown.Sort(static (a, b) => a.ApiKey.CompareTo(b.ApiKey));
        }

        return shown;

        static ApiVersionsResponse.ApiVersion RangeOf(ApiKey key, VersionRange range) => new() { ApiKey = (short)key, MinVersion = range.Min, MaxVersion = range.Max };
    }

    private static ApiVersionTable OfKnown()
    {
        var table = new ApiVersionTable { _levels = Array.ConvertAll(ServedFeatures, static feature => feature.MaxLevel) };
        Array.Fill(table._served, VersionRange.None);
        foreach (var api in ServedApis.All)
        {
            if (MessageCatalog.TryFind((short)api.Key, out var info))
            {
                table._served[(int)api.Key] = info.Versions.Intersect(new(api.Key == ApiKey.Produce ? ProduceServedFrom : (short)0, api.MaxVersion ?? short.MaxValue));
            }
        }

        return table;
    }
}
