import { checkEach, checkOptions, refuseOptions } from "./checks.ts";
import type { Value } from "./json.ts";
import * as keys from "./keys.ts";
import * as locks from "./locks.ts";
import * as rules from "./options.ts";
import * as queues from "./queues.ts";
import * as ranges from "./ranges.ts";
import * as schedules from "./schedules.ts";
import { type ClientOptions, Session } from "./session.ts";
import * as streams from "./streams.ts";
import * as topics from "./topics.ts";
import * as transactions from "./transactions.ts";
import * as watches from "./watches.ts";
import * as workers from "./workers.ts";

/** Editors show the comment of each operation for the method that implements it. */
type Operations =
  & typeof keys
  & typeof locks
  & typeof queues
  & typeof ranges
  & typeof schedules
  & typeof streams
  & typeof topics
  & typeof transactions
  & typeof watches
  & typeof workers;

/** A client of one cluster. All durations are seconds. */
export class Client implements Pick<Operations, keyof Operations & keyof Client> {
  /** @internal Not part of the stable interface. */
  readonly session: Session;

  /** `gateways` is one URL or several, in the order of preference. */
  constructor(gateways: string | readonly string[], options: ClientOptions = {}) {
    checkOptions("Client", options, rules.client);
    this.session = new Session(gateways, options);
  }

  /** Returns unfinished jobs to their queues, stops renewing locks, and aborts all requests. An aborted write may take effect. */
  close(): Promise<void> {
    return this.session.close();
  }

  async get<T = Value>(...args: Parameters<typeof keys.get<T>>): ReturnType<typeof keys.get<T>> {
    checkOptions("get", args[1], rules.get);
    return await (keys.get<T>).apply(this, args);
  }

  async put(...args: Parameters<typeof keys.put>): ReturnType<typeof keys.put> {
    checkOptions("put", args[2], rules.put);
    return await keys.put.apply(this, args);
  }

  async delete(...args: Parameters<typeof keys.deleteKey>): ReturnType<typeof keys.deleteKey> {
    checkOptions("delete", args[1], rules.deleteKey);
    return await keys.deleteKey.apply(this, args);
  }

  async compareAndSet(...args: Parameters<typeof keys.compareAndSet>): ReturnType<typeof keys.compareAndSet> {
    checkOptions("compareAndSet", args[3], rules.keyedExpiring);
    return await keys.compareAndSet.apply(this, args);
  }

  async update<T = Value>(...args: Parameters<typeof keys.update<T>>): ReturnType<typeof keys.update<T>> {
    checkOptions("update", args[2], rules.update);
    return await (keys.update<T>).apply(this, args);
  }

  async increment(...args: Parameters<typeof keys.increment>): ReturnType<typeof keys.increment> {
    checkOptions("increment", args[2], rules.keyedExpiring);
    if (args[1] !== undefined) rules.amount("by", args[1]);
    return await keys.increment.apply(this, args);
  }

  async touch(...args: Parameters<typeof keys.touch>): ReturnType<typeof keys.touch> {
    refuseOptions("touch", args, 2);
    return await keys.touch.apply(this, args);
  }

  async deletePrefix(...args: Parameters<typeof keys.deletePrefix>): ReturnType<typeof keys.deletePrefix> {
    refuseOptions("deletePrefix", args, 1);
    return await keys.deletePrefix.apply(this, args);
  }

  scan<T = Value>(...args: Parameters<typeof keys.scan<T>>): ReturnType<typeof keys.scan<T>> {
    refuseOptions("scan", args, 1);
    return (keys.scan<T>).apply(this, args);
  }

  async getMany<T = Value>(...args: Parameters<typeof keys.getMany<T>>): ReturnType<typeof keys.getMany<T>> {
    refuseOptions("getMany", args, 1);
    return await (keys.getMany<T>).apply(this, args);
  }

  async writeMany(...args: Parameters<typeof keys.writeMany>): ReturnType<typeof keys.writeMany> {
    checkOptions("writeMany", args[1], rules.keyed);
    args[0] = checkEach("writes", args[0], rules.ofWrite);
    return await keys.writeMany.apply(this, args);
  }

  watch<T = Value>(...args: Parameters<typeof watches.watch<T>>): ReturnType<typeof watches.watch<T>> {
    checkOptions("watch", args[1], rules.abortable);
    return (watches.watch<T>).apply(this, args);
  }

  watchKey<T = Value>(...args: Parameters<typeof watches.watchKey<T>>): ReturnType<typeof watches.watchKey<T>> {
    checkOptions("watchKey", args[1], rules.abortable);
    return (watches.watchKey<T>).apply(this, args);
  }

  snapshots<T = Value>(...args: Parameters<typeof watches.snapshots<T>>): ReturnType<typeof watches.snapshots<T>> {
    checkOptions("snapshots", args[1], rules.abortable);
    return (watches.snapshots<T>).apply(this, args);
  }

  async transact(...args: Parameters<typeof transactions.transact>): ReturnType<typeof transactions.transact> {
    refuseOptions("transact", args, 1);
    return await transactions.transact.apply(this, args);
  }

  async transactWith(...args: Parameters<typeof transactions.transactWith>): ReturnType<typeof transactions.transactWith> {
    refuseOptions("transactWith", args, 2);
    return await transactions.transactWith.apply(this, args);
  }

  async lock<T>(...args: Parameters<typeof locks.lock<T>>): ReturnType<typeof locks.lock<T>> {
    checkOptions("lock", args[2], rules.lock);
    return await (locks.lock<T>).apply(this, args);
  }

  async lockOwner(...args: Parameters<typeof locks.lockOwner>): ReturnType<typeof locks.lockOwner> {
    refuseOptions("lockOwner", args, 1);
    return await locks.lockOwner.apply(this, args);
  }

  watchLock(...args: Parameters<typeof locks.watchLock>): ReturnType<typeof locks.watchLock> {
    checkOptions("watchLock", args[1], rules.abortable);
    return locks.watchLock.apply(this, args);
  }

  async createTopic(...args: Parameters<typeof topics.createTopic>): ReturnType<typeof topics.createTopic> {
    checkOptions("createTopic", args[1], rules.createTopic);
    return await topics.createTopic.apply(this, args);
  }

  async describeTopic(...args: Parameters<typeof topics.describeTopic>): ReturnType<typeof topics.describeTopic> {
    refuseOptions("describeTopic", args, 1);
    return await topics.describeTopic.apply(this, args);
  }

  async deleteTopic(...args: Parameters<typeof topics.deleteTopic>): ReturnType<typeof topics.deleteTopic> {
    refuseOptions("deleteTopic", args, 1);
    return await topics.deleteTopic.apply(this, args);
  }

  async publish(...args: Parameters<typeof topics.publish>): ReturnType<typeof topics.publish> {
    checkOptions("publish", args[2], rules.publish);
    return await topics.publish.apply(this, args);
  }

  async publishMany(...args: Parameters<typeof topics.publishMany>): ReturnType<typeof topics.publishMany> {
    checkOptions("publishMany", args[2], rules.keyed);
    args[1] = checkEach("records", args[1], () => rules.record);
    return await topics.publishMany.apply(this, args);
  }

  async read<T = Value>(...args: Parameters<typeof topics.read<T>>): ReturnType<typeof topics.read<T>> {
    checkOptions("read", args[2], rules.read);
    return await (topics.read<T>).apply(this, args);
  }

  readRange<T = Value>(...args: Parameters<typeof ranges.readRange<T>>): ReturnType<typeof ranges.readRange<T>> {
    checkOptions("readRange", args[1], rules.readRange);
    return (ranges.readRange<T>).apply(this, args);
  }

  follow<T = Value>(...args: Parameters<typeof topics.follow<T>>): ReturnType<typeof topics.follow<T>> {
    checkOptions("follow", args[1], rules.follow);
    return (topics.follow<T>).apply(this, args);
  }

  async streamTicket(...args: Parameters<typeof streams.streamTicket>): ReturnType<typeof streams.streamTicket> {
    checkOptions("streamTicket", args[1], rules.expiring);
    return await streams.streamTicket.apply(this, args);
  }

  async publishLater(...args: Parameters<typeof schedules.publishLater>): ReturnType<typeof schedules.publishLater> {
    checkOptions("publishLater", args[2], rules.publishLater);
    return await schedules.publishLater.apply(this, args);
  }

  async publishManyLater(...args: Parameters<typeof schedules.publishManyLater>): ReturnType<typeof schedules.publishManyLater> {
    checkOptions("publishManyLater", args[2], rules.keyed);
    args[1] = checkEach("records", args[1], () => rules.delayedRecord);
    return await schedules.publishManyLater.apply(this, args);
  }

  scheduled<T = Value>(...args: Parameters<typeof schedules.scheduled<T>>): ReturnType<typeof schedules.scheduled<T>> {
    refuseOptions("scheduled", args, 1);
    return (schedules.scheduled<T>).apply(this, args);
  }

  async cancelScheduled(...args: Parameters<typeof schedules.cancelScheduled>): ReturnType<typeof schedules.cancelScheduled> {
    refuseOptions("cancelScheduled", args, 2);
    return await schedules.cancelScheduled.apply(this, args);
  }

  async putSchedule(...args: Parameters<typeof schedules.putSchedule>): ReturnType<typeof schedules.putSchedule> {
    checkOptions("putSchedule", args[3], rules.putSchedule);
    return await schedules.putSchedule.apply(this, args);
  }

  async describeSchedule(...args: Parameters<typeof schedules.describeSchedule>): ReturnType<typeof schedules.describeSchedule> {
    refuseOptions("describeSchedule", args, 1);
    return await schedules.describeSchedule.apply(this, args);
  }

  async deleteSchedule(...args: Parameters<typeof schedules.deleteSchedule>): ReturnType<typeof schedules.deleteSchedule> {
    refuseOptions("deleteSchedule", args, 1);
    return await schedules.deleteSchedule.apply(this, args);
  }

  schedules(...args: Parameters<typeof schedules.schedules>): ReturnType<typeof schedules.schedules> {
    refuseOptions("schedules", args, 0);
    return schedules.schedules.apply(this, args);
  }

  async createQueue(...args: Parameters<typeof queues.createQueue>): ReturnType<typeof queues.createQueue> {
    checkOptions("createQueue", args[2], rules.createQueue);
    return await queues.createQueue.apply(this, args);
  }

  async alterQueue(...args: Parameters<typeof queues.alterQueue>): ReturnType<typeof queues.alterQueue> {
    checkOptions("alterQueue", args[1], rules.alterQueue);
    return await queues.alterQueue.apply(this, args);
  }

  async describeQueue(...args: Parameters<typeof queues.describeQueue>): ReturnType<typeof queues.describeQueue> {
    checkOptions("describeQueue", args[1], rules.abortable);
    return await queues.describeQueue.apply(this, args);
  }

  async deleteQueue(...args: Parameters<typeof queues.deleteQueue>): ReturnType<typeof queues.deleteQueue> {
    refuseOptions("deleteQueue", args, 1);
    return await queues.deleteQueue.apply(this, args);
  }

  async purgeQueue(...args: Parameters<typeof queues.purgeQueue>): ReturnType<typeof queues.purgeQueue> {
    refuseOptions("purgeQueue", args, 1);
    return await queues.purgeQueue.apply(this, args);
  }

  peek<T = Value>(...args: Parameters<typeof queues.peek<T>>): ReturnType<typeof queues.peek<T>> {
    refuseOptions("peek", args, 2);
    return (queues.peek<T>).apply(this, args);
  }

  async redrive(...args: Parameters<typeof queues.redrive>): ReturnType<typeof queues.redrive> {
    refuseOptions("redrive", args, 2);
    return await queues.redrive.apply(this, args);
  }

  async discard(...args: Parameters<typeof queues.discard>): ReturnType<typeof queues.discard> {
    refuseOptions("discard", args, 2);
    return await queues.discard.apply(this, args);
  }

  async receive<T = Value>(...args: Parameters<typeof queues.receive<T>>): ReturnType<typeof queues.receive<T>> {
    checkOptions("receive", args[1], rules.receive);
    return await (queues.receive<T>).apply(this, args);
  }

  async ack(...args: Parameters<typeof queues.ack>): ReturnType<typeof queues.ack> {
    refuseOptions("ack", args, 2);
    return await queues.ack.apply(this, args);
  }

  async nack(...args: Parameters<typeof queues.nack>): ReturnType<typeof queues.nack> {
    checkOptions("nack", args[2], rules.nack);
    return await queues.nack.apply(this, args);
  }

  async extend(...args: Parameters<typeof queues.extend>): ReturnType<typeof queues.extend> {
    checkOptions("extend", args[2], rules.extend);
    return await queues.extend.apply(this, args);
  }

  async release(...args: Parameters<typeof queues.release>): ReturnType<typeof queues.release> {
    refuseOptions("release", args, 2);
    return await queues.release.apply(this, args);
  }

  async reject(...args: Parameters<typeof queues.reject>): ReturnType<typeof queues.reject> {
    refuseOptions("reject", args, 3);
    return await queues.reject.apply(this, args);
  }

  async work<T = Value>(...args: Parameters<typeof workers.work<T>>): ReturnType<typeof workers.work<T>> {
    checkOptions("work", args[2], rules.work);
    return await (workers.work<T>).apply(this, args);
  }

  consume<T = Value>(...args: Parameters<typeof workers.consume<T>>): ReturnType<typeof workers.consume<T>> {
    checkOptions("consume", args[1], rules.consume);
    return (workers.consume<T>).apply(this, args);
  }
}
