using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Tenancy.Accounts;

/// <summary>The control ledger's rules for tenants, credentials and ACLs.</summary>
public static class TenantRules
{
    /// <summary>Decides a command against the image. Changes nothing.</summary>
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.OfTenant command, Now now)
    {
        if (command is FederationCommand.CreateTenant create)
        {
            var created = Create(image, create, now);
            return created.Reply.Error == FederationError.None ? TenantPlacements.Place(image, create, created) : created;
        }

        if (command is FederationCommand.NoteTenantRemoved removed)
        {
            // If a removed region joins again, it may have other disks.
            return image.RemovedRegions.ContainsKey(removed.Region) ? Refuse(FederationError.Conflict, $"region {removed.Region} was removed from the federation")
                : image.Tenants.Find(removed.Tenant)?.IsSweepDue(new(removed.Region)) == true
                ? Accept(new FederationRecord.TenantRemoved(removed.Tenant, removed.Region, removed.Topics, removed.Groups))
                : Accept();
        }

        if (command is FederationCommand.DeleteTenant && image.Tenants.Find(command.Tenant) is { IsSweepHeld: true })
        {
            var keptIn = Importing.ImportRules.KeptIn(image, new(command.Tenant));
            return Accept(new FederationRecord.TenantStateChanged(command.Tenant, TenantState.Deleted) { KeptIn = keptIn });
        }

        if (image.Tenants.Find(command.Tenant) is not { State: not TenantState.Deleted } account)
        {
            return Refuse(FederationError.NotFound, $"there is no tenant {command.Tenant}; `fed tenant create {command.Tenant}` adds it");
        }

        return command switch
        {
            FederationCommand.ChangeTenant change => Change(image, account, change),
            FederationCommand.AddTenantRegion add => account.Regions.IsEmpty && image.Regions.ContainsKey(add.Region) ? Accept()
                : Change(image, account, new(add.Tenant, [.. account.Regions, add.Region], account.Plan)),
            FederationCommand.SuspendTenant => Change(account, TenantState.Suspended),
            FederationCommand.ResumeTenant => Change(account, TenantState.Active),
            FederationCommand.RefuseWrites => account.State == TenantState.Suspended ? Accept() : Change(account, TenantState.ReadOnly),
            FederationCommand.DeleteTenant delete => Delete(image, account, delete),
            FederationCommand.OfCredential { Scram: { } scram } credential => Change(account, credential.Name, scram, now),
            FederationCommand.CreateCredential credential => Create(account, credential),
            FederationCommand.RotateCredential rotate => Rotate(account, rotate, now),
            FederationCommand.RevokeCredential revoke => account.Credentials.ContainsKey(revoke.Name)
                ? Accept(new FederationRecord.CredentialRevoked(revoke.Tenant, revoke.Name))
                : NoCredential(account, revoke.Name),
            FederationCommand.ImportPassword import => ImportedPasswordRules.Decide(image, account, import),
            FederationCommand.ChangeAcls change => AclRules.Decide(account.Acls, change),
            FederationCommand.SetPolicy set => PolicyRules.Decide(image, account, set),
            FederationCommand.OfClients clients => Clients.ClientRules.Decide(image, account, clients, now),
            FederationCommand.OfDrill drill => Drills.DrillRules.Decide(image, drill, now),
            FederationCommand.OfGroup group => Consumers.GroupRules.Decide(account, group, now),
            _ => Refuse(FederationError.Invalid, $"{command.GetType().Name} is not known here"),
        };
    }

    /// <summary>The image after a record. Records of tenants or credentials that do not exist change nothing.</summary>
    public static FederationImage Apply(FederationImage image, FederationRecord.OfTenant record)
    {
        var account = image.Tenants.Find(record.Tenant);
        var after = record switch
        {
            FederationRecord.TenantCreated created => new TenantAccount(new TenantId(created.Tenant))
            {
                Regions = [.. created.Regions],
                Plan = created.Plan,
                Incarnation = account is { State: TenantState.Deleted } ? account.Incarnation + 1 : 0,
                CreatedMs = created.CreatedMs,
                IsNumbered = created.IsNumbered,
                Unswept = account is { State: TenantState.Deleted } ? [.. image.RemovedRegions.Keys] : [],
            },
            FederationRecord.TenantChanged changed => account is null ? null : account with { Regions = [.. changed.Regions], Plan = changed.Plan },
            FederationRecord.TenantRemoved removed => account is null ? null
                : account.State != TenantState.Deleted ? account with { Unswept = account.Unswept.Remove(removed.Region) }
                : account with { Removed = account.Removed.SetItem(removed.Region, new RemovedRemains(removed.Topics, removed.Groups)) },
            FederationRecord.TenantStateChanged { State: TenantState.Deleted } deleted => account is null ? null
                : AsDeleted(account, deleted.KeptIn ?? []),
            FederationRecord.TenantStateChanged changed => account is null ? null : account with { State = changed.State },
            FederationRecord.CredentialCreated created => account is null ? null
                : With(account, new Credential(account.Id, created.Name, created.Principal, created.Secrets) { Generation = image.Version }),
            FederationRecord.CredentialRotated rotated => account?.Credentials.GetValueOrDefault(rotated.Name) is { } credential
                ? With(account, credential with
                {
                    Secrets = rotated.Secrets,
                    Previous = credential.Secrets,
                    PreviousUntilMs = rotated.PreviousUntilMs,
                    Generation = rotated.KeepsSessions ? credential.Generation : image.Version,
                    PreviousGeneration = credential.Generation,
                })
                : null,
            FederationRecord.PasswordImported imported => account?.Credentials.GetValueOrDefault(imported.Name) is { } credential
                ? With(account, credential with { Secrets = credential.Secrets with { Imported = imported.Password } })
                : null,
            FederationRecord.CredentialRevoked revoked => account is null ? null : account with { Credentials = account.Credentials.Remove(revoked.Name) },
            FederationRecord.AclsChanged changed => account is null ? null : account with { Acls = account.Acls.Without(changed.Removed).With(changed.Added) },
            FederationRecord.LocalLossClosed closed => account is null ? null : Recovery.StampRules.Apply(account, closed),
            FederationRecord.PolicySet set => account is null ? null : PolicyRules.Apply(account, set),
            FederationRecord.ClientsRouted routed => account is null ? null : account with { Clients = routed.Routing },
            FederationRecord.OfDrill drill => account is null ? null
                : account with { Drills = Drills.DrillRules.Apply(account.Drills, drill) },
            FederationRecord.GroupChanged changed => account is null ? null : Consumers.GroupRules.Apply(account, changed),
            _ => null,
        };
        if (after is not null && (after.State != TenantState.Deleted) != account is { State: not TenantState.Deleted })
        {
            image = TenantPlacements.Count(image, record.Tenant, after.State == TenantState.Deleted ? -1 : 1);
        }

        return after is null ? image
            : record is FederationRecord.TenantStateChanged { State: TenantState.Deleted } ? Without(image, record.Tenant) with { Tenants = image.Tenants.With(after) }
            : image with { Tenants = image.Tenants.With(after) };
    }

    /// <summary>The regions that a tenant's deletion waits for. A mirror confirms a topic's removal only after its home, so it is not named while another region has not swept.</summary>
    public static IReadOnlyList<string> AwaitedRegions(FederationImage image, TenantAccount deleted) =>
        image.Regions.Keys.Where(region => !deleted.Removed.ContainsKey(region)).ToList() is { Count: > 0 } unswept ? unswept
        : [.. image.Regions.Keys.Where(region => image.Leaving.Values.Any(topic => topic.Tenant == deleted.Id && topic.IsIn(new(region)) && !topic.RemovedFrom.Contains(new(region))))];

    /// <summary>The tenants in a ledger from a backup. Removals that it has caught may have ended since, and the clusters may have the topics of a new tenant with the same name.</summary>
    internal static TenantDirectory AfterRestore(TenantDirectory tenants) => tenants.Tenants.Values.Where(static account => account.State == TenantState.Deleted || !account.Unswept.IsEmpty)
        .Aggregate(tenants, static (before, account) => before.With(account with { IsSweepHeld = account.State == TenantState.Deleted, Unswept = [] }));

    /// <summary>Removes the tenant's quotas, onboarding, roles and last uses, which are stored outside its account.</summary>
    private static FederationImage Without(FederationImage image, string tenant) => image with
    {
        Quotas = image.Quotas.RemoveRange(image.Quotas.Where(quota => quota.Value.Tenant == tenant).Select(static quota => quota.Key)),
        Onboardings = image.Onboardings.Remove(tenant),
        KeyFingerprints = image.KeyFingerprints.Remove(tenant),
        SignInRules = SignOn.SignOnDecisions.RulesWithout(image, tenant),
        LastUses = image.LastUses.RemoveRange(Enum.GetValues<UseKind>().Select(kind => UseRules.KeyOf(tenant, kind))),
    };

    private static TenantAccount AsDeleted(TenantAccount account, IReadOnlyList<string> keptIn) => keptIn.Aggregate(
        new TenantAccount(account.Id) { State = TenantState.Deleted, Incarnation = account.Incarnation, IsNumbered = account.IsNumbered },
        static (deleted, region) => deleted with { Removed = deleted.Removed.SetItem(region, new RemovedRemains(0, 0)) });

    private static TenantAccount With(TenantAccount account, Credential credential) =>
        account with { Credentials = account.Credentials.SetItem(credential.Name, credential) };

    private static Decision<FederationRecord, FederationReply> Create(FederationImage image, FederationCommand.CreateTenant create, Now now)
    {
        if (!TenantId.IsLegal(create.Tenant))
        {
            return Refuse(FederationError.Invalid, $"'{create.Tenant}' is not a tenant's name: 1 to 32 of a-z, 0-9 and '-', beginning with a letter");
        }

        if (WhyInvalid(image, create.Regions, create.Plan) is { } why)
        {
            return Refuse(FederationError.Invalid, why);
        }

        return image.Tenants.Find(create.Tenant) switch
        {
            null or { State: TenantState.Deleted } when image.Tenants.IsFull() => Refuse(
                FederationError.Invalid, $"a federation has at most {TenantLimits.MaxTenants} tenants: delete one first"),
            { State: TenantState.Deleted } deleted => WhyNotFree(image, deleted) is { } taken ? Refuse(FederationError.Conflict, taken)
                : Accept(new FederationRecord.TenantCreated(create.Tenant, [.. create.Regions.Distinct()], create.Plan)
                {
                    CreatedMs = Math.Max(1, now.WallMs), IsNumbered = true,
                }),
            not null => Refuse(
                FederationError.Conflict,
                $"tenant {create.Tenant} exists: `fed tenant show {create.Tenant}` lists its credentials, `fed credential rotate NAME --tenant {create.Tenant}` gives one a new password"),
            null => Accept(new FederationRecord.TenantCreated(create.Tenant, [.. create.Regions.Distinct()], create.Plan)),
        };
    }

    /// <summary>
    /// Why a new tenant cannot get a deleted one's name yet; null if it can. Names on the clusters have only the tenant's name as their prefix, and a region that does not know of the
    /// deletion still accepts the old credentials. So all regions have to confirm it.
    /// </summary>
    private static string? WhyNotFree(FederationImage image, TenantAccount deleted)
    {
        var pending = AwaitedRegions(image, deleted);
        return pending.Count == 0 ? null
            : $"a tenant {deleted.Id} was deleted, and may still have data in {string.Join(", ", pending)}. " + (deleted.IsSweepHeld
                ? $"The control ledger is from a backup, so these data may belong to a later tenant with this name. `fed tenant delete {deleted.Id}` deletes them"
                : $"`fed tenant delete {deleted.Id}` waits until they are removed. If a region is lost for good, remove it with `fed region remove`");
    }

    private static string? WhyInvalid(FederationImage image, IReadOnlyList<string> regions, string? plan) =>
        plan is not null && !IsName(plan) ? $"'{plan}' is not a plan's name: {Names}"

        // JSON may have null instead of a name.
        : regions.Select(static region => region ?? "").FirstOrDefault(region => !image.Regions.ContainsKey(region)) is { } unknown
            ? image.UnknownRegion(unknown)
        : null;

    private static Decision<FederationRecord, FederationReply> Change(FederationImage image, TenantAccount account, FederationCommand.ChangeTenant change) =>
        WhyInvalid(image, change.Regions, change.Plan) is { } why ? Refuse(FederationError.Invalid, why)
        : account.Plan == change.Plan && account.Regions.SequenceEqual(change.Regions.Distinct()) ? Accept()
        : Accept(new FederationRecord.TenantChanged(change.Tenant, [.. change.Regions.Distinct()], change.Plan));

    private static Decision<FederationRecord, FederationReply> Change(TenantAccount account, TenantState state) =>
        account.State == state ? Accept() : Accept(new FederationRecord.TenantStateChanged(account.Id.Name, state));

    private static Decision<FederationRecord, FederationReply> Delete(FederationImage image, TenantAccount account, FederationCommand.DeleteTenant delete)
    {
        var name = account.Id.Name;
        var topics = image.TopicsOf(account.Id).Select(static topic => topic.Name).ToList();
        var keptIn = Importing.ImportRules.KeptIn(image, account.Id);
        return topics.Count > 0 && !delete.WithTopics
            ? Refuse(
                FederationError.Conflict,
                $"tenant {name} has {topics.Count} federated topic{(topics.Count == 1 ? "" : "s")}, as {topics[0]}. `fed tenant delete {name}` deletes them, too; over HTTP, ?topics=delete does")
            : Importing.ImportRules.WhyNotReleased(image, account.Id) is { } why ? Refuse(FederationError.Conflict, why)
            : Accept(
            [
                .. Importing.ImportRules.Release(image, account.Id),
                .. image.ActiveActive.Values.Where(topic => topic.Tenant == account.Id).Select(topic => new FederationRecord.RegionsParted(name, topic.Name)),
                .. topics.Select(topic => new FederationRecord.TopicLeaving(name, topic) { KeptIn = keptIn }),
                new FederationRecord.TenantStateChanged(name, TenantState.Deleted) { KeptIn = keptIn },
                .. Importing.ImportRules.ReleaseKept(image, account.Id),
            ]);
    }

    internal static Decision<FederationRecord, FederationReply> Create(TenantAccount account, FederationCommand.CreateCredential create) =>
        !IsName(create.Name) ? Refuse(FederationError.Invalid, $"'{create.Name}' is not a credential's name: {Names}")
        : !IsPrincipal(create.Principal) ? Refuse(FederationError.Invalid, $"'{create.Principal}' is not a principal's name: {Principals}")
        : account.Credentials.ContainsKey(create.Name) ? Refuse(
            FederationError.Conflict, $"tenant {account.Id} has a credential {create.Name}: `fed credential rotate {create.Name} --tenant {account.Id}` gives it a new password")
        : account.Credentials.Count >= TenantLimits.MaxCredentials ? Refuse(
            FederationError.Invalid, $"a tenant has at most {TenantLimits.MaxCredentials} credentials: revoke some with `fed credential revoke`")
        : WhyInvalid(create.Secrets) is { } why ? Refuse(FederationError.Invalid, why)
        : Accept(new FederationRecord.CredentialCreated(create.Tenant, create.Name, create.Principal, create.Secrets));

    private static Decision<FederationRecord, FederationReply> Rotate(TenantAccount account, FederationCommand.RotateCredential rotate, Now now) =>
        !account.Credentials.ContainsKey(rotate.Name) ? NoCredential(account, rotate.Name)
        : rotate.OverlapMs < 0 ? Refuse(FederationError.Invalid, "the time for which the previous password works is negative")
        : WhyInvalid(rotate.Secrets) is { } why ? Refuse(FederationError.Invalid, why)
        : rotate is { OverlapMs: > 0, EndsPrevious: false } && Promise(account.Credentials[rotate.Name], now) is { } promise
            ? Refuse(FederationError.Conflict, promise)
        : Accept(new FederationRecord.CredentialRotated(rotate.Tenant, rotate.Name, rotate.Secrets, EndOfOverlap(rotate.OverlapMs, now)));

    /// <summary>A credential has at most two passwords. Says until when the older one should work; null if it has ended.</summary>
    private static string? Promise(Credential credential, Now now) => credential.PreviousAt(now.WallMs) is null ? null
        : $"the previous password of {credential.UserName} works until {credential.PreviousUntil():u}, and a new one would end it at once";

    /// <summary>Without an overlap, the end is not the present time: a gateway whose clock is behind would still accept the previous password.</summary>
    private static long EndOfOverlap(long overlapMs, Now now) => overlapMs == 0 ? 0 : overlapMs > long.MaxValue - now.WallMs ? long.MaxValue : now.WallMs + overlapMs;

    private static Decision<FederationRecord, FederationReply> Change(TenantAccount account, string name, ScramChange change, Now now)
    {
        var (tenant, before) = (account.Id.Name, account.Credentials.GetValueOrDefault(name)?.Secrets);
        return change.ApplyTo(before) switch
        {
            null => Refuse(FederationError.NotFound, ScramChange.NothingToRemove),
            var secrets when before is null => Create(account, new FederationCommand.CreateCredential(tenant, name, name, secrets)),
            { Sha256: null, Sha512: null } => Accept(new FederationRecord.CredentialRevoked(tenant, name)),
            var secrets when WhyInvalid(secrets) is { } why => Refuse(FederationError.Invalid, why),
            _ when Promise(account.Credentials[name], now) is { } promise => Refuse(
                FederationError.Invalid, $"{promise}. Wait, or end it with `fed credential rotate {name} --tenant {tenant} --overlap 0`"),

            // As in Kafka, clients stay connected. Tools set the same password again and again, each time with a new salt, which looks like a new password.
            var secrets => Accept(new FederationRecord.CredentialRotated(tenant, name, secrets, PreviousUntilMs: 0) { KeepsSessions = true }),
        };
    }

    private static string? WhyInvalid(CredentialSecrets secrets) =>
        secrets is { Sha256: null, Sha512: null, Hash: null } ? "a credential needs a password"
        : new[] { secrets.Sha256, secrets.Sha512 }.Any(keys => keys is { Iterations: < TenantLimits.ScramIterations or > TenantLimits.MaxScramIterations })
            ? $"SCRAM takes {TenantLimits.ScramIterations} to {TenantLimits.MaxScramIterations} iterations"
        : null;

    private const string Names = "1 to 64 of ASCII letters, digits, '.', '_', '-' and '@'";

    /// <summary>The rule of <see cref="IsPrincipal"/>, for messages.</summary>
    internal const string Principals = $"{Names}; or a name with '=' or '/' as in certificates and Kerberos, without ':'";

    /// <summary>Whether a credential can sign in as this principal. Those of operators have a colon.</summary>
    internal static bool IsPrincipal(string name) => IsName(name)
        || (name is not null && Acl.UserPrefix.Length + name.Length <= AclSet.MaxNameChars && name.Any(static c => c is '=' or '/') && !name.Any(static c => c == ':' || char.IsControl(c)));

    internal static bool IsName(string name) =>
        name is { Length: > 0 and <= TenantLimits.MaxNameChars } && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '@');

    private static Decision<FederationRecord, FederationReply> NoCredential(TenantAccount account, string name) =>
        Refuse(FederationError.NotFound, $"tenant {account.Id} has no credential {name}");

    private static Decision<FederationRecord, FederationReply> Accept(params FederationRecord[] records) => new(records, new FederationReply(FederationError.None));

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], new FederationReply(error, message));
}
