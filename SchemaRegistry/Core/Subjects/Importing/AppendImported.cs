using Kernel.Machines;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects.Records;

namespace SchemaRegistry.Core.Subjects.Importing;

/// <summary>Appends records that <see cref="OldLogMerge"/> has planned, possibly in another region.</summary>
/// <param name="Offset">The end of the log for which they were planned. The host refuses them at any other offset.</param>
internal sealed record AppendImported(long Offset, IReadOnlyList<RegistryRecord> Records) : RegistryCommand
{
    /// <summary>The log has changed, so the records have to be planned again.</summary>
    public static readonly RegistryError Outdated = new(409, "The registry has changed since these records were planned");

    /// <summary>After a failover, the planner may have had other records up to the same offset. It must replace nothing.</summary>
    public Decision<RegistryRecord, RegistryReply> Decide(RegistryImage image)
    {
        foreach (var record in Records)
        {
            if (record is SchemaRecord { Schema: { } schema } && image.Schema(schema.Key) is { } present && present.Id != schema.Id)
            {
                throw new RegistryException(Outdated);
            }

            if (record is KeyRecord { Key: { } key } && OldKeyMerge.Collides(image.Keys, key))
            {
                throw new RegistryException(Outdated);
            }

            image = image.With(record);
        }

        return new(Records, new RegistryReply.Done());
    }
}
