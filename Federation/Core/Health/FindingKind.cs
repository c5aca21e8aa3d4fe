namespace Federation.Core.Health;

/// <summary>
/// All kinds of findings. To report another problem, add a kind here, generate docs/reference/findings.md again, and return
/// <c>FindingKind.X.About(subject, evidence)</c> from a check in this folder or from the Findings method of a region's part.
/// </summary>
/// <param name="Remedy">The usual remedy. A check that knows the names for a command gives a more exact one.</param>
public sealed record FindingKind(string Code, Severity Severity, string Remedy)
{
    // Regions and their processes.
    public static readonly FindingKind RegionUnreachable = new("region-unreachable", Severity.Critical, "Start the region or repair its network.");
    public static readonly FindingKind SchemaHomeUnreachable = new("schema-home-unreachable", Severity.Warning, "Start the region, or give its topics another home with `fed failover`.");
    public static readonly FindingKind SchemasNotMirrored = new(
        "schemas-not-mirrored", Severity.Warning, "Remove the cause: the region then mirrors the schemas by itself.");
    public static readonly FindingKind ProcessSilent = new("process-silent", Severity.Warning, "Start the process. If it will not return, remove its addresses with `fed region forget`.");
    public static readonly FindingKind ClockSkew = new("clock-skew", Severity.Warning, "Correct the wrong clock, for example with NTP.");
    public static readonly FindingKind CertificateExpiring = new("certificate-expiring", Severity.Warning, "Replace the certificate and its key. The process reads them without a restart.");
    public static readonly FindingKind CertificateExpired = CertificateExpiring with { Code = "certificate-expired", Severity = Severity.Critical };
    public static readonly FindingKind FeatureLevelHeld = new(
        "feature-level-held", Severity.Notice, "To finish the upgrade, remove `feature-level: hold` from all processes, and restart them.");
    public static readonly FindingKind AccessFileInvalid = new(
        "access-file-invalid", Severity.Warning, "Correct the file. The process reads it again by itself, but would not start with it.");
    public static readonly FindingKind TokenKeysUnreadable = new(
        "token-keys-unreadable",
        Severity.Warning,
        "Repair the identity provider or its network, or correct `gateway.oauth.keys`. A private CA needs `gateway.oauth.authority`.");

    // The old schema registries of imported tenants.
    public static readonly FindingKind EncryptionKeysCollide = new(
        "encryption-keys-collide",
        Severity.Critical,
        "Nothing was overwritten. Keep each consumer at the registry of its producers. When no needed record is encrypted with the "
        + "tenant's own key, delete that key permanently. The old registry's key is then imported.");

    public static readonly FindingKind KmsSecretsExposed = new(
        "kms-secrets-exposed",
        Severity.Warning,
        "Rotate these secrets in the key service. Then send `{\"secretsRotated\":true}` with PUT to each KEK in the tenant's registry.");

    public static readonly FindingKind SchemaIdsCollide = new(
        "schema-ids-collide",
        Severity.Critical,
        "Nothing was overwritten. Keep each consumer at the registry of its producers. When no needed record has the tenant's own "
        + "schema with such an id, delete that schema permanently, and restart its clients: the old one is then imported.");
    public static readonly FindingKind SchemaVersionsDiffer = new(
        "schema-versions-differ",
        Severity.Warning,
        "Register the schema in the tenant's registry too, where it keeps its id, or delete it softly in the old one. "
        + "Then change each subject in only one registry.");
    public static readonly FindingKind OldRegistryNotFollowed = new(
        "old-registry-not-followed",
        Severity.Warning,
        "Start the imported cluster and the home of the tenant's schemas, and let the federation's user read the topic `_schemas`.");

    // The control ledger.
    public static readonly FindingKind ControlUnavailable = new("control-unavailable", Severity.Critical, "Start the control nodes or repair their network.");
    public static readonly FindingKind ControlNodeSilent = new("control-node-silent", Severity.Warning, "Start the control node or repair its network.");
    public static readonly FindingKind LedgerNotFollowed = new(
        "ledger-not-followed", Severity.Warning, "Check that the control nodes run, that this region reaches them, and that its disk is writable. It serves clients meanwhile.");

    // Clusters.
    public static readonly FindingKind ClusterUnreachable = new("cluster-unreachable", Severity.Critical, "Start the region's brokers with their data folders, or repair their network.");
    public static readonly FindingKind GatewayWithoutCluster = ClusterUnreachable with { Code = "gateway-without-cluster" };
    public static readonly FindingKind ClusterWithoutController = new(
        "cluster-without-controller", Severity.Critical, "Start a majority of the cluster's controllers with their data folders, or repair the network between them.");
    public static readonly FindingKind ClusterNotGrown = new("cluster-not-grown", Severity.Notice, "Run `fed cluster balance --replicas 3 --min-insync-replicas 2` with the region's --url.");
    public static readonly FindingKind BrokerDown = new("broker-down", Severity.Warning, "Start the broker with its data folder.");
    public static readonly FindingKind BrokerStopped = new("broker-stopped", Severity.Critical, "Remove the cause, and start the broker's process again with its data folder.");
    public static readonly FindingKind BrokerDisk = new(
        "broker-disk",
        Severity.Critical,
        "Free space on the broker's disk, enlarge it or repair it, without deleting files in the data folder. Restart the broker if the finding stays. "
        + "If writes fail meanwhile although the other brokers are in sync and have room, stop this one: they then lead its partitions.");
    public static readonly FindingKind BrokerMetadata = new(
        "broker-metadata", Severity.Critical, "Check that a majority of the cluster's controllers runs, that the broker reaches them, and that its disk is writable.");
    public static readonly FindingKind ReplicaDiverged = new(
        "replica-diverged",
        Severity.Critical,
        "Stop the broker, move these partitions' folders out of logs in its data folder, and start it again. Keep the folders: they may have the only copy of the records.");
    public static readonly FindingKind RecordsKept = new(
        "records-kept",
        Severity.Warning,
        "Read the folder's files with `kafka-dump-log.sh --print-data-log --files`, and produce the records again if you need them. "
        + "Then move the folder out of the data folder.");
    public static readonly FindingKind RemoteStoreFailing = new(
        "remote-store-failing",
        Severity.Critical,
        "Repair the object store, the network to it, or the settings under `broker.tiering`. If the bucket belongs to a cluster that is "
            + "lost, run `fed restore --take-over`. Until then, tiered topics keep all new records on the disks: enlarge them if needed.");
    public static readonly FindingKind BucketKeepsDeleted = new(
        "bucket-keeps-deleted",
        Severity.Warning,
        "Add a lifecycle rule that deletes noncurrent versions after some days, and let the brokers' credential read the bucket's rules.");
    public static readonly FindingKind RemoteLogDamaged = new(
        "remote-log-damaged",
        Severity.Critical,
        "Delete nothing in the bucket. Start the topic's other regions, from which damaged objects are repaired, or put back earlier versions of the objects.");
    public static readonly FindingKind PartitionsOffline = new(
        "partitions-offline",
        Severity.Critical,
        "Start the brokers that have the replicas, with the data folders that they had when they stopped. Only if these are lost for good, elect a running replica with "
        + "`kafka-leader-election.sh --election-type unclean`: the records that it lacks are lost.");
    public static readonly FindingKind PartitionsUnderMinIsr = new("partitions-under-min-isr", Severity.Critical, "Start the brokers that are down, and wait until their replicas have caught up.");
    public static readonly FindingKind ReplicasOutOfSync = new(
        "replicas-out-of-sync", Severity.Warning, "Wait until the replicas have caught up, and stop no other broker meanwhile. If they do not, the log of their broker has the reason.");

    // Mirrors.
    public static readonly FindingKind LinkDown = new("link-down", Severity.Warning, "Start the other region's link or repair the network to it. The mirrors then catch up by themselves.");
    public static readonly FindingKind LinkProcessSilent = new(
        "link-process-silent", Severity.Warning, "Start the process. With a majority of the control nodes, the other link processes take over its partitions within seconds.");
    public static readonly FindingKind LinkLimited = new("link-limited", Severity.Warning, "Wait if the lag shrinks. Otherwise raise the limit with `fed mirror limit`.");
    public static readonly FindingKind MirrorPaused = new("mirror-paused", Severity.Warning, "Repair the brokers that the finding names. The mirror then continues by itself.");
    public static readonly FindingKind MirrorLagging = new(
        "mirror-lagging", Severity.Warning, "Watch `fed mirror status`. If the lag does not shrink, give the link more bandwidth or the mirror's brokers faster disks, or lower the producers' quota.");
    public static readonly FindingKind MirrorDiverged = new("mirror-diverged", Severity.Critical, "Save the records that only the mirror has, and then let it start again.");
    public static readonly FindingKind MirrorNameTaken = new("mirror-name-taken", Severity.Critical, "Save the records of the other topic, and then delete it on this cluster only.");
    public static readonly FindingKind MirrorRefused = new(
        "mirror-refused", Severity.Critical, "Remove the reason for which the mirror's cluster refuses, and delete nothing. The mirror then continues by itself.");
    public static readonly FindingKind MirrorUnsupported = new("mirror-unsupported", Severity.Warning, "Add a mirror in a region with Federation's brokers.");
    public static readonly FindingKind OffsetsNotCopied = new(
        "offsets-not-copied", Severity.Warning, "Give the federation's user Read on the groups and their topics, or repair the brokers.");
    public static readonly FindingKind MirrorMissing = new(
        "mirror-missing",
        Severity.Critical,
        "Wait: the link copies the topic from its home again. A restart of the link does that at once.");
    public static readonly FindingKind MirrorDiffers = MirrorDiverged with { Code = "mirror-differs" };
    public static readonly FindingKind MirrorRemovalWaiting = new(
        "mirror-removal-waiting",
        Severity.Warning,
        "Start the topic's home and its other mirrors. The region then deletes the mirror by itself. If the home is lost, add the mirror again with `fed topic alter --mirror`, and use `fed failover`.");
    public static readonly FindingKind RpoWaiting = new(
        "rpo-waiting", Severity.Critical, "Repair the topic's mirrors. To accept writes without them, raise or remove the topic's rpo.max: a failover can then lose records.");

    /// <summary>A share group's records wait, because their dead letters cannot be stored.</summary>
    public static readonly FindingKind DeadLettersBlocked = new(
        "dead-letters-blocked", Severity.Warning, "Repair the dead-letter topic, or raise the quota. The records wait until then, and none is skipped.");

    // Homes, moves and failovers.
    public static readonly FindingKind TopicUnavailable = new(
        "topic-unavailable",
        Severity.Critical,
        "Take the steps that the finding names, or repair the home's cluster. Do not use `fed topic delete` unless it names that: a mirror may have the only copy.");
    public static readonly FindingKind TopicMissing = TopicUnavailable with { Code = "topic-missing" };
    public static readonly FindingKind TopicReturned = new(
        "topic-returned",
        Severity.Warning,
        "Save new records with a consumer in its region, and delete the topic on that cluster. "
            + "If it is still needed, take it over in its last home with `fed topic create --adopt`.");
    public static readonly FindingKind TopicRemovalStuck = new("topic-removal-stuck", Severity.Warning, "Repair the region's cluster. The region then removes the topic by itself.");
    public static readonly FindingKind HomeChangeStuck = new(
        "home-change-stuck",
        Severity.Critical,
        "Start all brokers of the region that have a replica of the topic, and the topic's home. A tiered topic also needs the stores of both. The region then continues by itself.");
    public static readonly FindingKind MoveStuck = new("move-stuck", Severity.Critical, "See in `fed moves` what the move waits for.");
    public static readonly FindingKind LeaseEnded = new(
        "lease-ended", Severity.Critical, "Start a majority of the control nodes, or repair the network to them and to the region's brokers. The region then renews its lease.");
    public static readonly FindingKind FailoverRefused = new(
        "failover-refused", Severity.Critical, "Start the lost region. If it will not return soon, `fed failover plan` shows what a failover would lose.");
    public static readonly FindingKind AutomaticFailover = new("automatic-failover", Severity.Warning, "See in `fed moves` which records may be missing.");
    public static readonly FindingKind LossOpen = new(
        "loss-open", Severity.Warning, "Start the lost region with its disks. If the records cannot come back, accept that with `fed moves close`.");
    public static readonly FindingKind ForkWaiting = new("fork-waiting", Severity.Warning, "Append the records to the topic with `fed moves reconcile`.");
    public static readonly FindingKind ForkForgotten = new(
        "fork-forgotten",
        Severity.Warning,
        "Read the fork with a consumer in its region, and write the records that its topic lacks again. Then delete it with a client.");
    public static readonly FindingKind ForkStuck = new(
        "fork-stuck", Severity.Warning, "Start the region that keeps the fork and the topic's home, with all their brokers. The work then continues by itself.");

    // Removals.
    public static readonly FindingKind RegionRemovalUnfinished = new(
        "region-removal-unfinished", Severity.Warning, "Finish the removal with `fed region remove`, or undo it with `fed region add`.");
    public static readonly FindingKind TenantRemovalWaiting = new("tenant-removal-waiting", Severity.Warning, "Start the region with its brokers. It then continues by itself.");

    // Tenants and quotas.
    public static readonly FindingKind OnboardingStuck = new(
        "onboarding-stuck", Severity.Warning, "Remove the cause. The set-up then continues by itself within a minute. If the tenant is not needed, use `fed tenant delete`.");
    public static readonly FindingKind DrillStuck = new(
        "drill-stuck",
        Severity.Warning,
        "Remove the cause. The drill then returns by itself. `fed drill end --stay` leaves the clients and homes where they are.");
    public static readonly FindingKind TenantMoveStuck = new(
        "tenant-move-stuck",
        Severity.Warning,
        "Remove the cause. The work then continues by itself. Until the switch, `fed tenant move --cancel` leaves the tenant where it is.");
    public static readonly FindingKind SharedCopyPaused = new(
        "shared-copy-paused", Severity.Warning, "Remove the cause. The copy then continues by itself, and its readers skip no record.");
    public static readonly FindingKind OldCopyInUse = new(
        "old-copy-in-use", Severity.Critical, "Connect the client to the gateways, and save what it has written to the old cluster. Then run `fed tenant clean-up --accept-loss`.");
    public static readonly FindingKind TenantRecordsElsewhere = new(
        "tenant-records-elsewhere",
        Severity.Critical,
        "Start the tenant's cluster with the disks that had the records, or continue on the other one with `fed tenant move --take-over`.");
    public static readonly FindingKind QuotaServiceDown = new("quota-service-down", Severity.Warning, "Remove the cause. The process tries to start the quota service every 10 seconds.");
    public static readonly FindingKind QuotaStoreDown = new("quota-store-down", Severity.Warning, "Start the region's Redis or Garnet server, or repair the network to it.");
    public static readonly FindingKind StorageNotMeasured = new(
        "storage-not-measured", Severity.Warning, "Let Federation's user send DescribeLogDirs to the region's brokers. If the cluster cannot allow that, remove the quotas for storage.");

    // Consumer groups. A tenant's application must not make its region degraded, so these are notices.
    public static readonly FindingKind GroupCrashLoop = new("group-crash-loop", Severity.Notice, "Find the record in the consumer's log, and park it with `fed group park`.")
    {
        IsLikely = true,
    };

    /// <summary>A share group's dead letters with one key replace each other.</summary>
    public static readonly FindingKind DeadLettersCompacted = new(
        "dead-letters-compacted",
        Severity.Notice,
        "Check that retention.ms and retention.bytes keep the dead letters that you need, and then set cleanup.policy=delete.");

    /// <summary>Gateways send a tenant's clients to a region that does not answer.</summary>
    public static readonly FindingKind ClientsRegionUnreachable = new(
        "clients-region-unreachable", Severity.Critical, "If the region is lost, run `fed clients switch` with --skip-unreachable.");

    /// <summary>While a tenant's homes are away, several regions process the same records for one of its groups.</summary>
    public static readonly FindingKind GroupSplit = new(
        "group-split", Severity.Warning, "Send all members to one region with `fed clients switch`, or stop those of the others.");

    /// <summary>A drain, a failover or a switch has taken homes or clients from a region, and they have not returned.</summary>
    public static readonly FindingKind AwaitsFailback = new(
        "awaits-failback", Severity.Notice, "When the region is ready for them, run `fed failback`.");

    /// <summary>A tenant has mirrors, but its applications do not learn their region. Only the doctor finds it.</summary>
    public static readonly FindingKind NoStandby = new("no-standby", Severity.Notice, "Name a standby with `fed clients standby`.");

    /// <summary>An application would not follow a failover, although its tenant's rules ask for that. Only the doctor finds it.</summary>
    public static readonly FindingKind ClientsWouldNotFollow = new(
        "clients-would-not-follow",
        Severity.Warning,
        "Add the missing mirror, bundle or listener, or change the application. `fed clients list` shows all reasons.");

    /// <summary>Several regions process the same records for one group. Only the doctor finds it.</summary>
    public static readonly FindingKind GroupInSeveralRegions = new(
        "group-in-several-regions", Severity.Notice, "Unless that is intended, stop the members in all regions but one, or use a bundle.")
    {
        IsLikely = true,
    };

    // The doctor's findings about usage. `fed status` does not have them.
    public static readonly FindingKind ProducerNotIdempotent = new("producer-not-idempotent", Severity.Warning, "Turn on idempotence in the producer.");
    public static readonly FindingKind ProducerWeakAcks = ProducerNotIdempotent with { Code = "producer-weak-acks" };
    public static readonly FindingKind HotPartition = new(
        "hot-partition", Severity.Warning, "Check whether producers choose this partition themselves, or have a partitioner of their own. Otherwise use keys with more different values.");
    public static readonly FindingKind HotKey = new(
        "hot-key", Severity.Warning, "More partitions do not help. Use a finer key, or add a suffix to this one if its records need no order.") { IsLikely = true };
    public static readonly FindingKind TooFewPartitions = new("too-few-partitions", Severity.Notice, "Run fewer members, or add partitions.");
    public static readonly FindingKind GroupNeedsPartitions = new("group-needs-partitions", Severity.Warning, "Add partitions and members.") { IsLikely = true };
    public static readonly FindingKind GroupFallingBehind = new("group-falling-behind", Severity.Warning, "Make the consumers faster, or run more of them.");
    public static readonly FindingKind GroupStalled = new("group-stalled", Severity.Warning, "See the consumers' logs.");
    public static readonly FindingKind GroupBlocked = new("group-blocked", Severity.Warning, "End the open transaction.");
    public static readonly FindingKind GroupStopped = new("group-stopped", Severity.Warning, "Start its consumers, or delete the group.") { IsLikely = true };
    public static readonly FindingKind RecordsDeletedUnread = new("records-deleted-unread", Severity.Critical, "Raise the topic's retention.");
    public static readonly FindingKind TopicOneReplica = new("topic-one-replica", Severity.Warning, "Add replicas with `fed topic reassign`.");
    public static readonly FindingKind ClusterOneBroker = new(
        "cluster-one-broker", Severity.Notice, "For production, add two brokers, and run `fed cluster balance --replicas 3 --min-insync-replicas 2` with this region's --url.");
    public static readonly FindingKind RetentionAbovePolicy = new(
        "retention-above-policy", Severity.Warning, "Lower retention.ms, and set cleanup.policy=compact,delete for a compacted topic.");
    public static readonly FindingKind DataOutsideRegions = new(
        "data-outside-regions", Severity.Warning, "Move the home to one of the tenant's data regions, and remove the mirror.");

    /// <summary>A schema id names one schema in a shared topic, and another one in its reader's registry.</summary>
    public static readonly FindingKind SharedIdsCollide = new(
        "shared-ids-collide", Severity.Notice, "Give the topic's consumers a registry client of their own, with the topic's context.");
    public static readonly FindingKind PolicyMirrorMissing = new(
        "policy-mirror-missing",
        Severity.Warning,
        "Remove the cause: the topic then gets its mirrors. `fed policy set TENANT/TOPIC mirrors=any` exempts it.");
    public static readonly FindingKind TopicWithoutMirror = new("topic-without-mirror", Severity.Notice, "Add a mirror with `fed topic alter --mirror`.");
    public static readonly FindingKind BrokerManyPartitions = new("broker-many-partitions", Severity.Warning, "Run `fed cluster balance` with this region's --url.");
    public static readonly FindingKind LeadersUnbalanced = BrokerManyPartitions with { Code = "leaders-unbalanced", Severity = Severity.Notice };
    public static readonly FindingKind DiskNearlyFull = new(
        "disk-nearly-full", Severity.Warning, "Enlarge the disk, lower the retention of large topics, which `fed traffic` shows, or add a broker. Delete no files in the data folder.");
    public static readonly FindingKind DiskFilling = DiskNearlyFull with { Code = "disk-filling", IsLikely = true };

    // The audit log, traces and events.
    public static readonly FindingKind AuditNotStored = new(
        "audit-not-stored", Severity.Warning, "Free space on the disk of the process's data folder, or repair it. Do not stop the process before: the entries are only in its memory.");
    public static readonly FindingKind TracesNotExported = new(
        "traces-not-exported", Severity.Warning, "Start the collector or repair the network to it, or correct the settings `traces.otlp` and `traces.protocol`.");
    public static readonly FindingKind EventsNotPublished = new(
        "events-not-published",
        Severity.Warning,
        "Start RabbitMQ or repair the network to it, make room in a full queue, or correct the settings under `events`. "
        + "The events that wait are then published.");
    public static readonly FindingKind CommandsNotAnswered = new(
        "commands-not-answered",
        Severity.Warning,
        "Read the messages of the full queue, raise its limit, or clear RabbitMQ's alarms. The commands that wait are then carried out.");
    public static readonly FindingKind RefusedCommandsDropped = new(
        "refused-commands-dropped", Severity.Warning, "Read the messages of the full queue, or raise its limit.");
    public static readonly FindingKind QueueDropsMessages = new(
        "queue-drops-messages",
        Severity.Notice,
        "Set a RabbitMQ policy with `delivery-limit: -1` for these queues. Control cannot see policies. To end the finding, "
        + "stop the control nodes, read the queues to their ends, and delete them: control declares them again without the limit.");

    /// <inheritdoc cref="Finding.IsLikely"/>
    public bool IsLikely { get; init; }

    /// <summary>A finding of this kind.</summary>
    /// <param name="remedy">Replaces the usual remedy.</param>
    public Finding About(FindingSubject subject, string evidence, string? remedy = null) => new(Code, Severity, subject, evidence, remedy ?? Remedy) { IsLikely = IsLikely };
}
