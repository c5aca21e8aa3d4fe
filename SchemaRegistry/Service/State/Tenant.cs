using SchemaRegistry.Service.Importing;
using SchemaRegistry.Service.Keys;
using SchemaRegistry.Service.Linking;

namespace SchemaRegistry.Service.State;

/// <summary>What runs for one tenant.</summary>
internal sealed class Tenant(TenantRegistry registry, ExporterRunner exporters, Func<WriteHome> home) : IAsyncDisposable
{
    public TenantRegistry Registry => registry;

    public ExporterRunner Exporters => exporters;

    public required OldLogFollower OldLog { get; init; }

    public required TenantKeys Keys { get; init; }

    /// <summary>Where the log is written at this moment.</summary>
    public WriteHome Home => home();

    public async ValueTask DisposeAsync()
    {
        try
        {
            await OldLog.DisposeAsync();
            await exporters.DisposeAsync();
        }
        finally
        {
            await registry.DisposeAsync();
        }
    }
}
