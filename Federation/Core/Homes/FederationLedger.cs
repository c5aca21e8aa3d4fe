using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Clusters;
using Federation.Core.Grants;
using Federation.Core.Recovery;
using Federation.Core.Regions;
using Federation.Core.Removal;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Policies;
using Federation.Core.TenantMoves;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>
/// The federation's topics, homes and mirrors, and which regions take part. Owned by the control host, which writes what is decided, applies
/// it, and publishes <see cref="Image"/>. A topic has one home at a time; a region never holds both the home and a copy.
/// </summary>
public sealed class FederationLedger : IImageLedger<FederationCommand, FederationRecord, FederationReply, FederationImage>
{
    /// <summary>Everything applied so far.</summary>
    public FederationImage Image { get; private set; } = FederationImage.Empty;

    /// <summary>The generation that this ledger begins with its first decision; zero for none. See <see cref="LedgerHistory"/>.</summary>
    internal Guid Generation { get; init; }

    /// <summary>Whether the log's feature level allows generations.</summary>
    internal Func<bool> HasSafeDefaults { get; init; } = static () => true;

    /// <summary>Continues from an image.</summary>
    public void Return(FederationImage image) => Image = image;

    /// <summary>The reply that a ledger with this image would give to the command. Changes nothing.</summary>
    public static FederationReply Preview(FederationImage image, FederationCommand command, Now now) =>
        new FederationLedger { Image = image }.Decide(command, now).Reply;

    /// <summary>Like <see cref="Preview"/>, and also returns the image after the command.</summary>
    public static (FederationReply Reply, FederationImage After) Simulate(FederationImage image, FederationCommand command, Now now)
    {
        var ledger = new FederationLedger { Image = image };
        var (records, reply) = ledger.Decide(command, now);
        foreach (var record in records)
        {
            ledger.Apply(record);
        }

        return (reply, ledger.Image);
    }

    /// <summary>Decides a command. Never changes anything.</summary>
    public Decision<FederationRecord, FederationReply> Decide(FederationCommand command, Now now)
    {
        var decision = DecideRecords(command, now);
        var begins = decision.Records.Count > 0 && Generation != Guid.Empty && Generation != LedgerHistory.Of(Image).Last().Generation;
        return begins && HasSafeDefaults()
            ? decision with { Records = [decision.Records[0] with { Begins = Generation }, .. decision.Records.Skip(1)] }
            : decision;
    }

    private Decision<FederationRecord, FederationReply> DecideRecords(FederationCommand command, Now now)
    {
        if (command is FederationCommand.OfMove { SeenTopicId: { } seen } move
            && Image.Topics.TryGetValue(QualifiedName.Of(move.Tenant, move.Name), out var named) && named.HomeId != seen)
        {
            return Refuse(FederationError.NotFound, $"topic {move.Name} was deleted, and another one has its name");
        }

        command = command is FederationCommand.FailOverTopic failover ? MoveRules.WithoutOldEvidence(Image, failover) : command;
        var members = new MemberRules(Image, one => DecideOnce(one, now));
        var decision = DataRegions.Check(Image, command, members.Decide(MirrorPolicy.Complete(Image, command)));
        decision = SharedCopyRules.Check(Image, command, GrantConflicts.Check(Image, command, decision));
        decision = Events.EventRules.WithEvents(Image, Quotas.PartitionQuota.Check(Image, decision), now);
        decision = Clients.ClientRules.WithRemoval(Image, command, Clients.ClientRules.WithFailover(Image, decision, now));
        decision = Drills.DrillRules.WithFailover(Image, decision);

        // Commands about homes, leases, uses and events are harmless when repeated. If the ledger remembered them, it would soon forget all other commands.
        if (command is FederationCommand.OfMove or FederationCommand.RenewLease or FederationCommand.ClaimRoles or FederationCommand.NoteUses or FederationCommand.OfEvents
                or FederationCommand.NoteCluster or FederationCommand.OfTenantMoveStep or FederationCommand.AdvanceDrill
                or FederationCommand.NoteSequences or FederationCommand.ConfirmKey or FederationCommand.NoteStamp
            || command.CommandId is not { } id || decision is { Records.Count: 0, Reply.Error: FederationError.None })
        {
            return decision;
        }

        if (Image.CompletedCommands.FirstOrDefault(done => done.Id == id) is { } completed)
        {
            return new([], completed.Repeat(Image));
        }

        if (decision.Records.Count == 0)
        {
            return decision;
        }

        var last = decision.Records[decision.Records.Count - 1] with { Completes = new(id, decision.Reply.Topic?.ClusterName) };
        return decision with { Records = [.. decision.Records.SkipLast(1), last] };
    }

    /// <summary>Decides a command as if it were sent for the first time.</summary>
    private Decision<FederationRecord, FederationReply> DecideOnce(FederationCommand command, Now now) => command switch
    {
        _ when MoveConflicts.WhyRefused(Image, command) is { } why => Refuse(FederationError.Conflict, why),
        _ when Clients.ClientRules.WhyRefused(Image, command) is { } why => Refuse(FederationError.Conflict, why),
        _ when MirrorPolicy.WhyRefused(Image, command) is { } why => Refuse(FederationError.Conflict, why),
        FederationCommand.NoteSequences note => ApacheKafka.SequenceRules.Decide(Image, note, now),
        FederationCommand.NoteSharedCopy note => SharedCopyRules.Decide(Image, note),
        FederationCommand.OfTenantMove move => TenantMoveRules.Decide(Image, move, now),
        FederationCommand.NoteLostChanges note => LostChanges.Decide(Image, note),
        FederationCommand.NoteStamp note => StampRules.Decide(Image, note),
        FederationCommand.NoteLocalLosses note => StampRules.Decide(Image, note),
        FederationCommand.CloseLoss close when StampRules.HasLocalLoss(Image, close.Tenant, close.Name, close.Region) =>
            ClusterRules.Accept(new FederationRecord.LocalLossClosed(close.Tenant, close.Name, close.Region)),
        FederationCommand.JoinRegion join => Join(join),
        FederationCommand.CreateTopic create => Create(create, now),
        FederationCommand.NoteHome home => Note(home),
        FederationCommand.DeleteTopic delete => Delete(delete),
        FederationCommand.ForgetTopic forget => Forget(forget),
        FederationCommand.OfTenant tenant => TenantRules.Decide(Image, tenant, now),
        FederationCommand.ImportTenant import => Importing.ImportRules.Decide(Image, import, now),
        FederationCommand.NoteUses note => UseRules.Decide(Image, note, now),
        FederationCommand.OfMove move => MoveRules.Decide(Image, move, now),
        FederationCommand.PreferHome prefer => PreferredHomes.Decide(Image, prefer),
        FederationCommand.JoinRegions join => ActiveActiveRules.Decide(Image, join),
        FederationCommand.AddWriters add => ActiveActiveRules.Decide(Image, add),
        FederationCommand.PartRegions part => ActiveActiveRules.Decide(Image, part),
        FederationCommand.CreateBundle create => BundleRules.Decide(Image, create, now),
        FederationCommand.AlterBundle alter => BundleRules.Decide(Image, alter, now),
        FederationCommand.DeleteBundle delete => BundleRules.Decide(Image, delete),
        FederationCommand.AddMirror add => PlacementRules.Decide(Image, add),
        FederationCommand.RemoveMirror remove => MirrorRemovalRules.Decide(Image, remove),
        FederationCommand.RemoveWriter remove => ActiveActiveRules.Decide(Image, remove),
        FederationCommand.RemoveTenantRegion remove => RegionRemovalRules.Decide(Image, remove),
        FederationCommand.RemoveRegion remove => RegionRemovalRules.Decide(Image, remove),
        FederationCommand.AllowRegion allow => RegionRemovalRules.Decide(Image, allow),
        FederationCommand.NoteLeftoverDeleted note => LeftoverRules.Decide(Image, note),
        FederationCommand.AddPartitions add => PartitionRules.Decide(Image, add),
        FederationCommand.NoteRemoved removed => PlacementRules.Decide(Image, removed),
        FederationCommand.AnnounceNode announce => RegionRules.Decide(Image, announce),
        FederationCommand.RemoveNode remove => RegionRules.Decide(Image, remove),
        FederationCommand.ConfirmKey confirm => EncryptionKeys.FingerprintRules.Decide(Image, confirm),
        FederationCommand.ForgetKeys forget => EncryptionKeys.FingerprintRules.Decide(Image, forget),
        FederationCommand.ClaimRoles claim => ActiveRoles.Decide(Image, claim),
        FederationCommand.ChangeLinkProcesses change => Links.LinkRules.Decide(Image, change),
        FederationCommand.SetLinkLimit set => Links.LinkRules.Decide(Image, set),
        FederationCommand.GrantTopic grant => GrantRules.Decide(Image, grant),
        FederationCommand.RevokeTopic revoke => GrantRules.Decide(Image, revoke),
        FederationCommand.AttachTopic attach => GrantRules.Decide(Image, attach),
        FederationCommand.DetachTopic detach => GrantRules.Decide(Image, detach),
        FederationCommand.ChangeSignInRules change => SignOn.SignOnDecisions.Decide(Image, change),
        FederationCommand.BeginSignIn begin => SignOn.SignOnDecisions.Decide(Image, begin, now),
        FederationCommand.RenewSignIn renew => SignOn.SignOnDecisions.Decide(Image, renew, now),
        FederationCommand.EndSession end => SignOn.SignOnDecisions.Decide(Image, end, now),
        FederationCommand.EndSignIns end => SignOn.SignOnDecisions.Decide(Image, end),
        FederationCommand.StartOnboarding start => Onboarding.OnboardingRules.Decide(Image, start, now),
        FederationCommand.NoteVerified verified => Onboarding.OnboardingRules.Decide(Image, verified),
        FederationCommand.WithdrawCredential withdraw => Onboarding.OnboardingRules.Decide(Image, withdraw),
        FederationCommand.CompleteOnboarding complete => Onboarding.OnboardingRules.Decide(Image, complete),
        FederationCommand.OfEvents events => Events.EventRules.Decide(Image, events, now),
        FederationCommand.NoteSettings note => SettingsRules.Decide(Image, note),
        FederationCommand.SetRpo set => WriteGuards.KafkaRpo.Decide(Image, set),
        FederationCommand.SetQuotas set => Quotas.QuotaRules.Decide(Image, set),
        FederationCommand.OfCluster cluster => ClusterRules.Decide(Image, cluster),
        FederationCommand.RenewLease renew => LeaseRules.Decide(Image, renew),
        _ => Refuse(FederationError.Invalid, $"{command.GetType().Name} is not known here"),
    };

    /// <summary>Applies a record of the log. Never refuses; what is outdated changes nothing but the version.</summary>
    public void Apply(FederationRecord record)
    {
        var image = Image with
        {
            Version = Image.Version + 1,
            CompletedCommands = record.Completes is { } command ? CompletedCommand.Add(Image.CompletedCommands, command) : Image.CompletedCommands,
        };
        image = record.Begins is { } generation ? LedgerHistory.Begin(image, generation) : image;
        image = GrantRules.Before(AccessChange.Remember(image, record), record);
        Image = record switch
        {
            FederationRecord.LostChangesNoted noted => LostChanges.Apply(image, noted),
            FederationRecord.StampNoted noted => StampRules.Apply(image, noted),
            FederationRecord.LocalLossesNoted noted => StampRules.Apply(image, noted),
            FederationRecord.RegionJoined joined =>
                RegionRemovalRules.Apply(image with { ClusterStamps = image.ClusterStamps.Remove(joined.Region) }, joined),
            FederationRecord.RegionRemoved removed => RegionRemovalRules.Apply(image, removed),
            FederationRecord.RegionAllowed allowed => RegionRemovalRules.Apply(image, allowed),
            FederationRecord.LeftoverKept kept => LeftoverRules.Apply(image, kept),
            FederationRecord.LeftoverDeleted deleted => LeftoverRules.Apply(image, deleted),
            FederationRecord.MirrorRemoved removed => MirrorRemovalRules.Apply(image, removed),
            FederationRecord.FormerMirrorChanged changed => MirrorRemovalRules.Apply(image, changed),
            FederationRecord.WriterRemoved removed => ActiveActiveRules.Apply(image, removed),
            FederationRecord.ClusterLostData lost => ClusterRules.Apply(image, lost),
            FederationRecord.OfCluster cluster => SharedCopyRules.Follow(image, ClusterRules.Apply(image, cluster), record),
            FederationRecord.SharedCopyNoted noted => SharedCopyRules.Apply(image, noted),
            FederationRecord.OfTenantMove move => SharedCopyRules.Follow(image, TenantMoveRules.Apply(image, move), record),
            FederationRecord.TopicCreated created => image.WithTopic(TopicOf(created)),
            FederationRecord.HomeMade made => WithHome(image, made),
            FederationRecord.TopicLeaving leaving =>
                Importing.ImportRules.Keep(Without(image, QualifiedName.Of(leaving.Tenant, leaving.Name)), leaving),
            FederationRecord.TopicDeleted deleted => Removal.DeletedTopic.Remember(image, QualifiedName.Of(deleted.Tenant, deleted.Name)),
            FederationRecord.OfTenant tenant => TenantRules.Apply(image, tenant),
            FederationRecord.TenantsUsed used => UseRules.Apply(image, used),
            FederationRecord.OfMove move => MoveRules.Apply(image, move),
            FederationRecord.SequencesNoted noted => ApacheKafka.SequenceRules.Apply(image, noted),
            FederationRecord.RecordsSkipped skipped => SkippedRules.Apply(image, skipped),
            FederationRecord.OfActiveActive topic => ActiveActiveRules.Apply(image, topic),
            FederationRecord.BundleSet set => BundleRules.Apply(image, set),
            FederationRecord.MirrorAdded added => PlacementRules.Apply(image, added),
            FederationRecord.PartitionsAdded added => PartitionRules.Apply(image, added),
            FederationRecord.TopicRemoved removed => PlacementRules.Apply(image, removed),
            FederationRecord.NodeAnnounced announced => RegionRules.Apply(image, announced),
            FederationRecord.NodeRemoved removed => RegionRules.Apply(image, removed),
            FederationRecord.KeyFingerprintsChanged changed => EncryptionKeys.FingerprintRules.Apply(image, changed),
            FederationRecord.RolesClaimed claimed => ActiveRoles.Apply(image, claimed),
            FederationRecord.LinkProcessesChanged changed => Links.LinkRules.Apply(image, changed),
            FederationRecord.LinkLimitSet set => Links.LinkRules.Apply(image, set),
            FederationRecord.GrantSet set => GrantRules.Apply(image, set),
            FederationRecord.GrantEnded ended => GrantRules.Without(image, ended.Grant),
            FederationRecord.SignInRulesChanged changed => SignOn.SignOnDecisions.Apply(image, changed),
            FederationRecord.SessionEnded ended => SignOn.SignOnDecisions.Apply(image, ended),
            FederationRecord.SignInsChanged changed => SignOn.SignOnDecisions.Apply(image, changed),
            FederationRecord.OnboardingStarted started => Onboarding.OnboardingRules.Apply(image, started),
            FederationRecord.RegionVerified verified => Onboarding.OnboardingRules.Apply(image, verified),
            FederationRecord.OnboardingCompleted completed => Onboarding.OnboardingRules.Apply(image, completed),
            FederationRecord.OfEvents events => image with { Events = Events.EventRules.Apply(image.Events, events) },
            FederationRecord.SettingsChanged changed => SettingsRules.Apply(image, changed),
            FederationRecord.QuotaChanged changed => Quotas.QuotaRules.Apply(image, changed),
            FederationRecord.LeaseRenewed renewed => LeaseRules.Apply(image, renewed),
            _ => image,
        };
    }

    private static FederationImage WithHome(FederationImage image, FederationRecord.HomeMade made) =>
        image.Topics.TryGetValue(QualifiedName.Of(made.Tenant, made.Name), out var topic)
            ? Removal.DeletedTopic.Forget(image, made.TopicId).WithTopic(topic with
            {
                HomeId = made.TopicId, FirstId = image.MovesOf(topic.Home, made.Tenant)?.FirstIdOf(made.TopicId),
            })
            : PlacementRules.ApplyToLeaving(image, made);

    private static FederationImage Without(FederationImage image, string clusterName) =>
        image.Topics.TryGetValue(clusterName, out var topic)
            ? LeftoverRules.AfterDeletion(BundleRules.Without(ActiveActiveRules.Without(image, topic), topic), topic).WithoutTopic(clusterName) with
            {
                Leaving = image.Leaving.SetItem(clusterName, MirrorRemovalRules.AsLeaving(image, topic)),
            }
            : image;

    internal static FederatedTopic TopicOf(FederationRecord.TopicCreated created) => new(
        new TenantId(created.Tenant),
        created.Name,
        created.Partitions,
        new RegionId(created.Home),
        [.. created.Mirrors.Select(m => new RegionId(m))],
        created.FencingEpoch,
        created.Configs.ToImmutableSortedDictionary(StringComparer.Ordinal))
    {
        ClientsMayDelete = created.ClientsMayDelete,
    };

    private Decision<FederationRecord, FederationReply> Join(FederationCommand.JoinRegion join)
    {
        if (!RegionId.IsLegal(join.Region.Name))
        {
            return Refuse(FederationError.Invalid, $"'{join.Region}' is not a region's name: {Names}");
        }

        if (Image.Regions.TryGetValue(join.Region.Name, out var slot))
        {
            return new([], new FederationReply(FederationError.None, Slot: slot));
        }

        if (RegionRemovalRules.WhyExcluded(Image, join.Region) is { } excluded)
        {
            return Refuse(FederationError.Conflict, excluded);
        }

        if (Image.Clusters.GetValueOrDefault(join.Region.Name) is { IsDefault: false } cluster)
        {
            return Refuse(FederationError.Conflict, $"{cluster.Name} is the name of a cluster of {cluster.Region}: give the region another name");
        }

        var name = join.Region.Name;
        return ClusterSlots.For(Image, name, name, Image.RemovedRegions.GetValueOrDefault(name)?.Slot) is var (given, records)
            ? new([.. records, new FederationRecord.RegionJoined(name, given)], new FederationReply(FederationError.None, Slot: given))
            : Refuse(FederationError.Invalid, ClusterSlots.NoneLeft);
    }

    private Decision<FederationRecord, FederationReply> Create(FederationCommand.CreateTopic create, Now now)
    {
        if (WhyIllegal(Image, create) is { } why)
        {
            return Refuse(FederationError.Invalid, why);
        }

        var existing = Image.Topics.GetValueOrDefault(QualifiedName.Of(create.Tenant, create.Name));
        var replaced = create.Replaces is { } id && existing?.HomeId == id ? existing : null;
        if ((replaced is null ? ActiveActiveRules.WhyTaken(Image, create.Tenant, create.Name) : ForkRules.WhyKept(replaced)) is { } taken)
        {
            return Refuse(FederationError.Conflict, taken);
        }

        if (existing is not null && replaced is null)
        {
            return Refuse(FederationError.Conflict, $"topic {create.Name} exists: {existing.Partitions} partitions, home {existing.Home}");
        }

        if (Image.Leaving.ContainsKey(QualifiedName.Of(create.Tenant, create.Name)))
        {
            return Refuse(FederationError.Conflict, $"topic {create.Name} was deleted and is still being removed from the clusters; try again");
        }

        // An operator may create the log of the schema registry to choose its home. With a cluster's default settings, its schemas would expire.
        var configs = create.Name == FederatedTopic.SchemaLogName && !create.Configs.ContainsKey("cleanup.policy")
            ? new Dictionary<string, string>(create.Configs) { ["cleanup.policy"] = "compact" }
            : create.Configs;
        var record = new FederationRecord.TopicCreated(
            create.Tenant, create.Name, create.Partitions, create.Home, create.Mirrors, FencingEpoch: 1, configs)
        {
            ClientsMayDelete = create.ClientsMayDelete,
        };
        var topic = TopicOf(record);
        if (create.Failover == topic.Failover)
        {
            return new([record], new FederationReply(FederationError.None, Topic: topic));
        }

        var failover = new FederationRecord.FailoverSet(create.Tenant, create.Name, create.Failover, now.WallMs);
        return new([record, failover], new FederationReply(FederationError.None, Topic: LeaseRules.Apply(topic, failover)));
    }

    private Decision<FederationRecord, FederationReply> Note(FederationCommand.NoteHome home)
    {
        if (Image.Leaving.TryGetValue(QualifiedName.Of(home.Tenant, home.Name), out var leaving))
        {
            return new(
                leaving.Ids.Contains(home.TopicId) ? [] : [new FederationRecord.HomeMade(home.Tenant, home.Name, home.TopicId)],
                new FederationReply(FederationError.None, Topic: leaving));
        }

        if (!Image.Topics.TryGetValue(QualifiedName.Of(home.Tenant, home.Name), out var topic))
        {
            return Refuse(FederationError.NotFound, $"tenant {home.Tenant} has no federated topic {home.Name}");
        }

        if (topic.HomeId is not null)
        {
            return topic.HomeId == home.TopicId ? new([], new FederationReply(FederationError.None, Topic: topic))
                : Refuse(FederationError.Conflict, $"topic {home.Name} was made in {topic.Home} under another id: {topic.HomeId}");
        }

        List<FederationRecord> records = [new FederationRecord.HomeMade(home.Tenant, home.Name, home.TopicId)];
        topic = topic with { HomeId = home.TopicId };
        if (home.IsOnKafka)
        {
            var noted = new FederationRecord.KafkaReplicaNoted(home.Tenant, home.Name, topic.Home.Name, home.TopicId, IsFilling: false);
            topic = ApacheKafka.KafkaRules.Apply(topic, noted);
            records.Add(noted);
        }

        var last = home.Settings is { } settings
            ? SettingsRules.Decide(Image.WithTopic(topic), settings) : new([], new(FederationError.None, Topic: topic));
        return last with { Records = [.. records, .. last.Records] };
    }

    private Decision<FederationRecord, FederationReply> Delete(FederationCommand.DeleteTopic delete) =>
        ActiveActiveRules.WhyKept(Image, delete.Tenant, delete.Name) is { } kept ? Refuse(FederationError.Conflict, $"{kept}; delete that")
        : !Image.Topics.TryGetValue(QualifiedName.Of(delete.Tenant, delete.Name), out var topic)
            ? Refuse(FederationError.NotFound, $"tenant {delete.Tenant} has no federated topic {delete.Name}")
        : ForkRules.WhyKept(topic) is { } forked ? Refuse(FederationError.Conflict, forked)
        : new([new FederationRecord.TopicLeaving(delete.Tenant, delete.Name)], new FederationReply(FederationError.None, Topic: topic));

    private Decision<FederationRecord, FederationReply> Forget(FederationCommand.ForgetTopic forget) =>
        Image.Leaving.TryGetValue(QualifiedName.Of(forget.Tenant, forget.Name), out var topic)
            ? new([new FederationRecord.TopicDeleted(forget.Tenant, forget.Name)], new FederationReply(FederationError.None, Topic: topic))
            : new([], new FederationReply(FederationError.None));

    /// <summary>A setting's name, shortened for error messages.</summary>
    private static string Shown(string setting) => setting[..Math.Min(setting.Length, Limits.MaxTopicNameChars)];

    /// <summary>The reason why a create command is invalid, regardless of other topics; null if it is valid.</summary>
    internal static string? WhyIllegal(FederationImage image, FederationCommand.CreateTopic create)
    {
        if (!TenantId.IsLegal(create.Tenant))
        {
            return $"'{create.Tenant}' is not a tenant's name: {Names}";
        }

        if (image.Tenants.Find(create.Tenant) is { State: TenantState.Deleted })
        {
            return $"tenant {create.Tenant} was deleted";
        }

        // A bundle's commit log has a reserved name, and can be lost like any topic.
        var known = image.Topics.GetValueOrDefault(QualifiedName.Of(create.Tenant, create.Name));
        if ((create.Replaces is null || create.Replaces != known?.HomeId) && WhyIllegalTopic(create.Tenant, create.Name) is { } why)
        {
            return why;
        }

        if (create.Partitions is < 1 or > Limits.MaxPartitionsPerRequest)
        {
            return $"a topic has 1 to {Limits.MaxPartitionsPerRequest} partitions, not {create.Partitions}";
        }

        if (create.Name == FederatedTopic.SchemaLogName && create.Partitions != 1)
        {
            return $"{create.Name} is the log of the schema registry, which needs exactly one partition";
        }

        if (FederatedBundle.IsLog(create.Name) && create.Partitions != 1)
        {
            return $"{create.Name} is the commit log of a bundle, which needs exactly one partition";
        }

        if (create.Configs.FirstOrDefault(config => config.Value is null) is { Key: { } unset })
        {
            return $"the setting {Shown(unset)} has no value";
        }

        if (create.Configs.FirstOrDefault(config => Math.Max(config.Key.Length, config.Value.Length) > Limits.MaxConfigValueChars) is { Key: { } longest })
        {
            return $"the setting {Shown(longest)} or its value is longer than {Limits.MaxConfigValueChars} characters";
        }

        foreach (var region in create.Mirrors.Prepend(create.Home))
        {
            if (region is null || !image.Regions.ContainsKey(region))
            {
                return image.UnknownRegion(region);
            }

            if ((image.Tenants.Find(create.Tenant)?.WhyNotSwept(new(region)) ?? LeftoverRules.WhyTaken(image, new(region), QualifiedName.Of(create.Tenant, create.Name))) is { } notSwept)
            {
                return notSwept;
            }

            if (ClusterOwners.WhyNoTopic(image, new(region), new(create.Tenant), create.Name) is { } owned)
            {
                return owned;
            }
        }

        return create.Mirrors.Contains(create.Home) ? $"{create.Home} is the home: it needs no mirror"
            : create.Mirrors.Distinct().Count() != create.Mirrors.Count ? "a region is named twice among the mirrors"
            : create.Failover == FailoverMode.Auto && create.Mirrors.Count == 0 ? LeaseRules.NoMirror
            : RpoRules.WhyIllegal(create.Configs, create.Mirrors.Count);
    }

    /// <summary>Kafka's rule for topic names, with room for the tenant's prefix.</summary>
    internal static string? WhyIllegalTopic(string tenant, string name)
    {
        if (name is "" or "." or "..")
        {
            return $"'{name}' is not a topic's name";
        }

        if (FederatedBundle.IsLog(name))
        {
            return $"{name} is reserved for the commit log of a bundle";
        }

        if (TenantNames.IsKafkasOwn(name))
        {
            return $"{name} is Kafka's own: every cluster keeps one of its own, or none";
        }

        var most = Limits.MaxTopicNameChars - tenant.Length - 1;
        if (name.Length > most)
        {
            return $"a topic's name has at most {most} characters here";
        }

        foreach (var c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('.' or '_' or '-'))
            {
                return $"'{c}' is not allowed in a topic's name: use ASCII letters and digits, '.', '_' and '-'";
            }
        }

        return null;
    }

    internal const string Names = "1 to 32 of a-z, 0-9 and '-', beginning with a letter";

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}
