using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Machines;

namespace Federation.Core.Onboarding;

/// <summary>The control ledger's rules for the onboarding of tenants.</summary>
internal static class OnboardingRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.StartOnboarding start, Now now)
    {
        if (start.Request is { } request && image.Onboardings.GetValueOrDefault(start.Tenant)?.Request == request)
        {
            return Accept();
        }

        if (start.Request is null && image.Onboardings.TryGetValue(start.Tenant, out var present) && image.Tenants.Find(start.Tenant) is { State: TenantState.Active } account)
        {
            if (!present.IsComplete)
            {
                return present.Coordinator == start.Coordinator
                    ? Accept()
                    : Accept(new FederationRecord.OnboardingStarted(start.Tenant, start.Coordinator, present.Topics));
            }

            // The onboarding was completed after its request had ended, so no caller has a credential yet. The topics exist.
            if (account.Credentials.IsEmpty)
            {
                return Accept(new FederationRecord.OnboardingStarted(start.Tenant, start.Coordinator, []));
            }
        }

        var tenant = TenantRules.Decide(image, new FederationCommand.CreateTenant(start.Tenant, start.Regions, start.Plan) { Clusters = start.Clusters }, now);
        if (tenant.Reply.Error != FederationError.None)
        {
            return tenant;
        }

        if (start.Topics.Count > OnboardingTopic.MaxPerOnboarding)
        {
            return Refuse($"a tenant can be created with at most {OnboardingTopic.MaxPerOnboarding} topics");
        }

        if (start.Topics.GroupBy(static topic => topic.Name).FirstOrDefault(static same => same.Count() > 1) is { } twice)
        {
            return Refuse($"topic {twice.Key} is named twice");
        }

        // Each command is decided on the state after the earlier ones, as in `fed apply`. So all topics together must fit into the quotas.
        var ledger = new FederationLedger();
        ledger.Return(image with { Events = Events.EventOutbox.Empty });
        List<FederationRecord> records = [.. tenant.Records];
        records.ForEach(ledger.Apply);
        foreach (var command in CommandsOf(start))
        {
            var (decided, reply) = ledger.Decide(command, now);
            if (reply.Error != FederationError.None)
            {
                return new([], command is FederationCommand.CreateTopic topic ? reply with { Message = $"topic {topic.Name}: {reply.Message}" } : reply);
            }

            foreach (var record in decided)
            {
                ledger.Apply(record);
            }

            // Topics are only tried here. The coordinator creates them when it has asked their regions.
            records.AddRange(command is FederationCommand.CreateTopic ? [] : decided);
        }

        return Accept([.. records, new FederationRecord.OnboardingStarted(start.Tenant, start.Coordinator, start.Topics) { Request = start.Request }]);
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.NoteVerified verified) =>
        image.Onboardings.TryGetValue(verified.Tenant, out var onboarding) && !onboarding.Verified.Contains(verified.Region)
            ? Accept(new FederationRecord.RegionVerified(verified.Tenant, verified.Region))
            : Accept();

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.WithdrawCredential withdraw)
    {
        if (image.Onboardings.GetValueOrDefault(withdraw.Tenant) is not { IsComplete: false } onboarding || onboarding.Coordinator != withdraw.Coordinator)
        {
            return new([], FederationReply.Refused(FederationError.Conflict, $"region {withdraw.Coordinator} no longer sets up tenant {withdraw.Tenant}"));
        }

        return image.Tenants.Find(withdraw.Tenant)?.Credentials.GetValueOrDefault(withdraw.Name) is { Previous: null }
            ? Accept(new FederationRecord.CredentialRevoked(withdraw.Tenant, withdraw.Name))
            : Accept();
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.CompleteOnboarding complete)
    {
        if (image.Onboardings.GetValueOrDefault(complete.Tenant) is not { IsComplete: false } onboarding)
        {
            return Accept();
        }

        // The region that asks may have done the last step before another region began the onboarding again.
        return onboarding.Next(image) is OnboardingStep.Build
            ? new([], FederationReply.Refused(FederationError.Conflict, $"some steps for tenant {complete.Tenant} are not finished yet"))
            : Accept(new FederationRecord.OnboardingCompleted(complete.Tenant));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.OnboardingStarted started) =>
        With(image, new TenantOnboarding(started.Tenant, started.Coordinator, [.. started.Topics])
        {
            Request = started.Request ?? image.Onboardings.GetValueOrDefault(started.Tenant)?.Request,
            Verified = image.Onboardings.GetValueOrDefault(started.Tenant) is { IsComplete: false } present
                ? present.Verified
                : ImmutableSortedSet.Create<string>(StringComparer.Ordinal),
        });

    public static FederationImage Apply(FederationImage image, FederationRecord.RegionVerified verified) =>
        image.Onboardings.TryGetValue(verified.Tenant, out var onboarding) ? With(image, onboarding with { Verified = onboarding.Verified.Add(verified.Region) }) : image;

    public static FederationImage Apply(FederationImage image, FederationRecord.OnboardingCompleted completed) =>
        image.Onboardings.TryGetValue(completed.Tenant, out var onboarding) ? With(image, onboarding with { IsComplete = true }) : image;

    private static IEnumerable<FederationCommand> CommandsOf(FederationCommand.StartOnboarding start)
    {
        if (start.Quotas.Count > 0)
        {
            yield return new FederationCommand.SetQuotas(start.Tenant, "", "", start.Quotas);
        }

        if (start.Acls.Count > 0)
        {
            yield return new FederationCommand.ChangeAcls(start.Tenant, start.Acls, []);
        }

        foreach (var topic in start.Topics)
        {
            yield return new FederationCommand.CreateTopic(start.Tenant, topic.Name, topic.Partitions, topic.Home, topic.Mirrors, ImmutableDictionary<string, string>.Empty);
        }
    }

    private static FederationImage With(FederationImage image, TenantOnboarding onboarding) =>
        image with { Onboardings = image.Onboardings.SetItem(onboarding.Tenant, onboarding) };

    private static Decision<FederationRecord, FederationReply> Accept(params IReadOnlyList<FederationRecord> records) => new(records, new FederationReply(FederationError.None));

    private static Decision<FederationRecord, FederationReply> Refuse(string why) => new([], FederationReply.Refused(FederationError.Invalid, why));
}
