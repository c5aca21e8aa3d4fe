using Broker.Node.Tiering;
using Broker.Stores;
using Federation.Standalone.Regions;
using QuotaService.Core.Quotas;

namespace Federation.Standalone.Run;

/// <summary>Reads `broker.tiering`: the object store for topics with remote.storage.enable.</summary>
internal static class TieringReader
{
    /// <summary>The broker property that makes a controller without a store accept tiered topics.</summary>
    public const string SystemProperty = "remote.log.storage.system.enable";

    /// <summary>Returns the store of this process's broker, and whether the settings name one for the cluster.</summary>
    /// <param name="isBroker">Whether this process has the role broker. Others never use the store, so they need neither its folder nor its credential.</param>
    public static (TieringRole? Role, bool HasStore) Read(ConfigNode tiering, bool isBroker)
    {
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var name in StoreSettings.Names)
        {
            var text = name == "secret-key" ? tiering.Secret(name) : isBroker && StoreSettings.Files.Contains(name) ? tiering.ExistingFile(name) : tiering.Text(name);
            if (text is not null)
            {
                settings[name] = text;
            }
        }

        var cacheBytes = ReadCache(tiering);
        if (!isBroker)
        {
            return (null, settings.ContainsKey("bucket") || settings.ContainsKey("folder"));
        }

        var store = new StoreSettings(settings, Report, tiering.OtherVariable).Read();
        if (cacheBytes is not null && settings.Count == 0)
        {
            tiering.Mistake("cache", "has no effect without a `bucket` or a `folder`; add one, or remove this setting");
        }

        return (store is null ? null : new(store) { CacheBytes = cacheBytes ?? TieringOptions.DefaultCacheBytes }, settings.Count > 0);

        void Report(string name, string why)
        {
            // A missing file has its mistake already.
            if (!StoreSettings.Files.Contains(name) || File.Exists(settings.GetValueOrDefault(name)))
            {
                tiering.Mistake(name, why);
            }
        }
    }

    private static long? ReadCache(ConfigNode tiering)
    {
        if (tiering.Text("cache") is not { } text)
        {
            return null;
        }

        if (!Quantity.TryParse(text, isRate: false, out var bytes, out _) || bytes < StoreSettings.MinCacheBytes)
        {
            tiering.Mistake("cache", $"'{text}' is not a size from {StoreSettings.MinCacheBytes >> 20}MiB; write it as 256MiB");
        }

        return bytes;
    }
}
