using System.Text.Json;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Hosting;

namespace Tests.Unit.Control;

/// <summary>
/// The ledger's state, records, commands and replies survive encoding for the disk and for other nodes. The samples are made from the types by reflection, so
/// a test fails if a codec leaves out a new member.
/// </summary>
public sealed class LedgerCodecTests
{
    [Fact]
    public void A_snapshot_holds_everything()
    {
        var image = (FederationImage)Samples.Of(typeof(FederationImage));
        var codec = new ControlCodec();
        var bytes = new System.Buffers.ArrayBufferWriter<byte>();
        codec.WriteImage(bytes, image);
        Assert.Empty(Differences.Between(image, codec.ReadImage(bytes.WrittenSpan)));
        Assert.Equal(["B", "a", "a-b", "aa"], codec.ReadImage(bytes.WrittenSpan).Topics.Keys);
    }

    [Fact]
    public void Members_that_a_snapshot_of_an_older_version_lacks_have_their_defaults()
    {
        var json = JsonSerializer.SerializeToNode(Samples.Of(typeof(FederationImage)), LedgerJson.Options)!;
        json["Topics"]!["a"]!.AsObject().Remove("HomeStart");
        json.AsObject().Remove("Leases");
        var image = new ControlCodec().ReadImage(JsonSerializer.SerializeToUtf8Bytes(json));
        Assert.Empty(image.Topics["a"].HomeStart);
        Assert.NotEmpty(image.Topics["B"].HomeStart);
        Assert.Empty(image.Leases);
    }

    [Fact]
    public void Older_versions_wrote_no_completed_commands()
    {
        Assert.Empty(new ControlCodec().ReadImage("{}"u8).CompletedCommands);
        var record = ControlEntry.Decode("""{"regionJoined":{"region":"eu","slot":0}}"""u8);
        Assert.Equal(new FederationRecord.RegionJoined("eu", 0), record);
        Assert.Equal("""{"regionJoined":{"region":"eu","slot":0}}""", System.Text.Encoding.UTF8.GetString(ControlEntry.Encode(record)));
    }

    [Fact]
    public void An_entry_of_the_last_release_with_two_members_is_its_second_record()
    {
        var record = ControlEntry.Decode("""{"topicDeleted":{"tenant":"","name":""},"tenantsUsed":{"day":7,"uses":[{"tenant":"acme","kind":2,"name":"User:app"}]}}"""u8);
        Assert.Equal(UseKind.Write, Assert.Single(Assert.IsType<FederationRecord.TenantsUsed>(record).Uses).Kind);
    }

    [Fact]
    public void A_backup_holds_everything()
    {
        var folder = Directory.CreateTempSubdirectory("backup-");
        try
        {
            var backup = new ControlBackup(ControlBackup.KnownFormat, "eu", 5, 6, 1, new byte[FederationSecret.Bytes], (FederationImage)Samples.Of(typeof(FederationImage)));
            var file = Path.Combine(folder.FullName, "backup");
            ControlRecovery.Save(backup, file);
            Assert.Empty(Differences.Between(backup, ControlRecovery.Load(file)));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void Every_record_reaches_the_log_and_comes_back()
    {
        foreach (var type in KindsOf(typeof(FederationRecord)))
        {
            var record = (FederationRecord)Samples.Of(type);
            Assert.Empty(Differences.Between(record, ControlEntry.Decode(ControlEntry.Encode(record))));
        }
    }

    [Fact]
    public void Every_command_and_reply_reaches_the_leader_and_comes_back()
    {
        foreach (var type in KindsOf(typeof(FederationCommand)))
        {
            var command = (FederationCommand)Samples.Of(type);
            Assert.Empty(Differences.Between(command, PeerCodec.Read(PeerCodec.Write(command, "eu"))));
        }

        var reply = (FederationReply)Samples.Of(typeof(FederationReply));
        Assert.Empty(Differences.Between(reply, PeerCodec.ReadReply(PeerCodec.Write(reply))));
    }

    private static IEnumerable<Type> KindsOf(Type hierarchy)
    {
        var kinds = hierarchy.GetNestedTypes().Where(type => !type.IsAbstract && type.IsAssignableTo(hierarchy)).ToList();
        Assert.NotEmpty(kinds);
        return kinds;
    }
}
