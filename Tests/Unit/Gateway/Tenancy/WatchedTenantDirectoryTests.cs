using System.Text;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using SchemaRegistry.Service.Tenants;
using Tests.Unit.Transport;

namespace Tests.Unit.Tenancy;

public sealed class WatchedTenantDirectoryTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void A_changed_file_that_cannot_be_opened_is_tried_every_second_and_reported_once()
    {
        File.WriteAllText(_file, TenantsNamed("old"));
        var time = new FakeTimeProvider();
        var log = new LogLines();
        using var tenants = WatchedTenantDirectory.Open(_file, new Clock(time), log);

        // While this stream is open without sharing, the directory cannot read the file. Closing it changes neither the file's time nor its length.
        using (var writer = new FileStream(_file, FileMode.Create, FileAccess.Write, FileShare.None))
        {
            writer.Write(Encoding.UTF8.GetBytes(TenantsNamed("renamed")));
            writer.Flush();
            time.Advance(WatchedTenantDirectory.Interval);
            time.Advance(WatchedTenantDirectory.Interval);
            Assert.Equal("old", Assert.Single(tenants.Names));
            Assert.Single(log.Lines);
        }

        time.Advance(WatchedTenantDirectory.Interval);
        Assert.Equal("renamed", Assert.Single(tenants.Names));
    }

    private static string TenantsNamed(string name) => $$"""{ "tenants": [ { "name": "{{name}}" } ] }""";
}
